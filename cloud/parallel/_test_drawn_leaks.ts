// @ts-nocheck: tests need no type annotations
/**
 * Draws leaks from a catalog of all that a file can use or change. Nothing here says which of them a worker can
 * undo: each file writes down what it sees, and a serial run gives the right notes.
 */
import { Random } from "../../_internal/random.ts";
import { API_HEAD, apiFilesIn, blindUseOf, USES } from "./_test_api.ts";

/** These would decide which of the project's own tests run. */
const FILTERS = ["test.only", "describe.only"];
const USE_CHANCE = 0.3;
/** A blind use and a stub mostly end the worker, which leaves nothing to compare. */
const BLIND_USE_CHANCE = 0.01;
const STUB_CHANCE = 0.3;

/** A stub does what the function did, since Vitest may need it. */
const STUB_KIT = `
const holderOf = ([root, ...keys]) =>
  keys.slice(0, -1).reduce((holder, key) => holder[key], root === "globalThis" ? globalThis : require(root));

exports.stub = (path) => {
  const [holder, key] = [holderOf(path), path.at(-1)];
  const get = (target, name) => name === "isStub" || Reflect.get(target, name);
  const value = key === "leaked" ? { isStub: true } : new Proxy(holder[key], { get });
  Reflect.defineProperty(holder, key, Object.hasOwn(holder, key) ? { value } : { value, writable: true, configurable: true });
};
exports.isStubbed = (path) => holderOf(path)[path.at(-1)]?.isStub === true;
exports.write = (name, text) => require("node:fs").appendFileSync(__dirname + "/" + name, text + "\\n");`;

/** Returns the name of the file with a test file's notes. It has a line for each try. */
function notesOf(path) {
  return `${path}.notes`;
}

function drawUses(random, api, major) {
  const uses = api.filter((name) => !FILTERS.includes(name)).flatMap((name) => {
    if (!(name in USES)) return random.chance(BLIND_USE_CHANCE) ? [blindUseOf(name)] : [];

    // Two uses of a function would mostly undo each other.
    const known = USES[name].filter(({ since = 0 }) => major >= since);
    return random.chance(USE_CHANCE * known.length) ? [random.pick(known)] : [];
  });
  return random.shuffled(uses);
}

/** Draws a module or a global first, since a few of them have most of the functions. */
function drawBuiltIn(random, builtIns) {
  const isGlobal = random.chance(0.5);
  const paths = builtIns.filter(([root]) => (root === "globalThis") === isGlobal);
  const groupOf = ([root, key]) => root === "globalThis" ? key : root;
  return random.pick(random.pick([...Map.groupBy(paths, groupOf).values()]));
}

function codeOf(path, uses, stub, paths) {
  const tops = uses.map(({ top }) => top ?? "");
  const bodies = uses.filter(({ body }) => body !== undefined).map(({ body }) =>
    `try { ${body}; notes.push("passed"); } catch { notes.push("threw"); }
    notes.push(await observe());`
  );
  // The stub comes before the uses, since fake timers replace some built-ins.
  return `${API_HEAD}
    import stubs from "../../stub_kit.cjs";
    test("draws", async () => {
      const notes = [${
    JSON.stringify(paths)
  }.filter(stubs.isStubbed), await observe(), early.rate()];
      ${stub === undefined ? "" : `stubs.stub(${JSON.stringify(stub)});`}
      ${bodies.join("\n")}
      stubs.write("${notesOf(path)}", JSON.stringify(notes));
    });
    ${tops.join("\n")}`;
}

/** Returns a project with leaks at the end of each test file, and with the names of its `notes`. */
export function withDrawnLeaks(project, { api, builtIns }, seed) {
  const random = new Random(seed);
  const tests = Object.keys(project.files).filter((path) => path.endsWith(".test.mjs"));
  const stubs = tests.map(() =>
    random.chance(STUB_CHANCE) ? drawBuiltIn(random, builtIns) : undefined
  );
  const paths = stubs.filter(Boolean);

  const files = {
    ...project.files,
    ...apiFilesIn("test/db"),
    ...apiFilesIn("test/unit"),
    "stub_kit.cjs": STUB_KIT,
  };
  for (const [index, path] of tests.entries()) {
    const uses = drawUses(random, api, project.packages.vitest);
    files[path] += codeOf(path, uses, stubs[index], paths);
  }
  return { ...project, files, notes: tests.map(notesOf) };
}
