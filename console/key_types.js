// The replies of TYPE, and the console's names for them.
import { html } from "./text.js";

export const DOCUMENT = "ReJSON-RL";
export const FILTER = "MBbloom--";

const TYPES = ["string", "hash", "list", "set", "zset", "stream", DOCUMENT, FILTER];
const NAMES = { [DOCUMENT]: "JSON document", [FILTER]: "Bloom filter" };

export const typeName = (type) => NAMES[type] ?? type;
export const shortTypeName = (type) => typeName(type).split(" ")[0];
export const typeOptions = () => TYPES.map((value) => html("option", { value }, shortTypeName(value)));
