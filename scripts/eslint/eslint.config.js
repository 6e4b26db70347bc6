// The rules for new JavaScript files. scripts/lint-javascript runs them from the root.
import js from "@eslint/js";
import globals from "globals";

const olderFiles = [
  "console/{charts,client,command_page,main,members,ring_page,sites,strict,text,wheel}.js",
  "examples/cart/cart.mjs",
  "redis-tests/applications/{bullmq,glide,limits}.mjs",
  "redis-tests/clients/node/{failover,harness,ioredis,node_redis,secure,sentinel,session_app}.mjs",
];

export default [
  { ignores: ["build*/", "data/", ...olderFiles] },
  js.configs.recommended,
  { rules: { eqeqeq: "error", "no-eval": "error", "no-var": "error", "prefer-const": "error" } },
  { ignores: ["console/**"], languageOptions: { globals: globals.node } },
  {
    files: ["console/**"],
    languageOptions: { globals: globals.browser },
    rules: {
      "max-len": ["error", 120],
      "no-restricted-properties": [
        "error",
        ...["innerHTML", "outerHTML", "insertAdjacentHTML"].map((property) =>
          ({ property, message: "Users' text must stay text: use html() of text.js." })),
      ],
    },
  },
];
