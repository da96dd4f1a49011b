/**
 * Finds what the built package uses although Node.js lacks it. The built-ins are those that the two
 * runtimes report, so a use of anything newer is found without a list.
 */
import { join } from "@std/path";
import { dirname, join as joinPosix } from "@std/path/posix";
import ts from "npm:typescript@5.9.3";
import { NODE_FOLDER } from "./_compile.ts";
import { run } from "./_installed.ts";
import { readConfig, ROOT } from "./_project.ts";
import { freeNames, METHODS, parseScript } from "./_rewrite.ts";
import { NEEDS_DENO } from "./pack.ts";

/** Uses that Node.js never reaches, or that are checked for first, as `file: name`. */
const GUARDED: ReadonlySet<string> = new Set([
  "_internal/net/dial.js: Deno.startTls",
  "rpc/browser_client.js: WebSocket",
  // For a request that came from `Deno.serve`.
  "rpc/server.js: Deno.upgradeWebSocket",
  // For a socket of that class.
  "rpc/transports.js: WebSocket",
  "rpc/transports.js: WebSocket.CONNECTING",
  "rpc/transports.js: WebSocket.OPEN",
  "web/server/http_workers.js: navigator",
]);

/** Commands, and the services that the catalog names although no test can start them. */
const RUNS_ON_DENO = /(?:^|\/)cli\.js$|^cloud\/services\/(?:containers|platform)\/service\.js$/;

const SCRIPT = /"(\.{1,2}\/[^"]+\.js)"/g;

/** What a runtime lacks: globals and static members by full name, methods by their own. */
export interface Gaps {
  names: ReadonlySet<string>;
  methods: ReadonlySet<string>;
}

/** Compares the built-ins of Deno with those of Node.js and the stand-in for `Deno` in `tree`. */
async function findGaps(node: string, tree: string): Promise<Gaps> {
  const list = async (...program: string[]): Promise<Set<string>> =>
    new Set(
      JSON.parse(await run(ROOT, [...program, join(ROOT, ".ci", "built_ins.mjs"), "--print"])),
    );
  const [onDeno, onNode] = await Promise.all([
    list(Deno.execPath(), "run", "-A", "--no-config"),
    list(node),
  ]);
  const script =
    `import("./${NODE_FOLDER}/deno.js").then(({ Deno }) => console.log(...Object.keys(Deno)))`;
  for (const name of (await run(tree, [node, "-e", script])).trim().split(" ")) {
    onNode.add(`Deno.${name}`);
  }
  const methodsOf = (names: Iterable<string>) =>
    new Set([...names].flatMap((name) => /\.prototype\.(\w+)$/.exec(name)?.[1] ?? []));
  const names = onDeno.difference(onNode);
  // A class that Node.js lacks altogether is found by its name.
  const lacked = [...names].filter((name) =>
    onNode.has(`${name.split(".")[0]}.prototype.constructor`)
  );
  return { names, methods: methodsOf(lacked).difference(methodsOf(onNode)).difference(METHODS) };
}

/** Lists the gaps that some compiled code uses, and adds the names that it defines to `defined`. */
export function usedGaps(code: string, gaps: Gaps, defined: Set<string>): Set<string> {
  const file = parseScript(code);
  const free = freeNames(file);
  const used = free.intersection(gaps.names);
  (function visit(node: ts.Node): void {
    if (ts.isPropertyAccessExpression(node)) {
      const owner = ts.isIdentifier(node.expression) ? node.expression.text : "";
      const name = `${owner}.${node.name.text}`;
      if (gaps.names.has(name) && (free.has(owner) || owner === "Deno")) used.add(name);
      else if (
        gaps.methods.has(node.name.text) && ts.isCallExpression(node.parent) &&
        node.parent.expression === node
      ) {
        used.add(`.${node.name.text}`);
      }
    } else if ((ts.isClassElement(node) || ts.isObjectLiteralElementLike(node)) && node.name) {
      defined.add(`.${node.name.getText()}`);
    }
    ts.forEachChild(node, visit);
  })(file);
  return used;
}

/**
 * Checks the files that the exports for Node.js lead to. A method is passed over if the package has
 * one of the same name; the tests on Node.js are the check for those.
 */
export async function findUncovered(node: string, tree: string): Promise<string[]> {
  const gaps = await findGaps(node, tree);
  const paths = new Set(
    Object.entries(readConfig().exports).filter(([name]) => !NEEDS_DENO.test(name))
      .map(([, path]) => joinPosix(path.replace(/ts$/, "js"))),
  );
  const defined = new Set<string>();
  const uses: [path: string, name: string][] = [];
  for (const path of paths) {
    if (dirname(path) === NODE_FOLDER || RUNS_ON_DENO.test(path)) continue;
    let code: string;
    try {
      code = Deno.readTextFileSync(join(tree, path));
    } catch {
      continue; // A string that only looks like a specifier.
    }
    for (const [, target] of code.matchAll(SCRIPT)) paths.add(joinPosix(dirname(path), target!));
    for (const name of usedGaps(code, gaps, defined)) uses.push([path, name]);
  }
  return uses.filter(([, name]) => !defined.has(name)).map((use) => use.join(": "))
    .filter((use) => !GUARDED.has(use));
}
