// The keys that a search knows to be in conflict, and their number in each folder. It holds no
// element, and asks nothing. Names are binary strings (text.js).
import { MOST_DEPTH } from "./key_tree.js";
import { areEqual } from "./text.js";

// Siblings with equal values are no conflict.
export const areInConflict = (values) => values.some((value) => !areEqual(value, values[0]));

export class Conflicts {
  #names = new Set();
  #countsByPrefix = new Map();

  get size() {
    return this.#names.size;
  }

  has(name) {
    return this.#names.has(name);
  }

  countIn(prefix) {
    return this.#countsByPrefix.get(prefix) ?? 0;
  }

  // Returns whether that is news.
  set(name, isInConflict) {
    if (this.has(name) === isInConflict) return false;
    if (isInConflict) this.#names.add(name);
    else this.#names.delete(name);
    let end = name.indexOf(":") + 1;
    for (let depth = 0; end > 0 && depth < MOST_DEPTH; depth++) {
      const prefix = name.slice(0, end);
      this.#countsByPrefix.set(prefix, this.countIn(prefix) + (isInConflict ? 1 : -1));
      end = name.indexOf(":", end) + 1;
    }
    return true;
  }
}
