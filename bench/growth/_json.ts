import { editAll } from "../../parser/json/mod.ts";
import type { Subject, Suite } from "./_suite.ts";

const VALUES: Record<string, unknown> = { numbers: 1, objects: { one: "a", other: ["b"] } };

/** A file of translations. A step names the kind of value that every key gets. */
function openText(): Subject {
  let keys: string[] = [];
  let text = "";
  return {
    grow(_from, to) {
      keys = Array.from({ length: to }, (_, index) => `key${index}`);
      text = JSON.stringify(Object.fromEntries(keys.map((key) => [key, 0])), null, 2);
      return Promise.resolve();
    },
    run(step) {
      editAll(text, keys.map((key) => ({ path: [key], value: VALUES[step] })));
      return Promise.resolve([]);
    },
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}

export const JSON_SUITE: Suite = {
  name: "JSON: keys of a text",
  sizes: [100, 1_000],
  quickSizes: [30, 300],
  open: () => Promise.resolve(openText()),
  operations: () =>
    Object.keys(VALUES).map((kind) => ({
      name: `editAll() replaces every value by ${kind}`,
      steps: [kind],
      isLinear: true,
    })),
};
