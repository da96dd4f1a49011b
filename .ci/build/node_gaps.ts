/**
 * Finds what the built package uses although Node.js lacks it. The built-ins are those that the two
 * runtimes report, so a use of anything newer is found without a list.
 */
import { join } from "@std/path";
import { readdirSync } from "node:fs";
import ts from "npm:typescript@5.9.3";
import { run } from "../_programs.ts";
import { ROOT } from "../_project.ts";
import { freeNames, METHODS, NODE_FOLDER, parseScript, roleOf } from "./rewrite.ts";

/** Uses that Node.js never reaches, or that are checked for first, as `file: name`. */
const GUARDED: ReadonlySet<string> = new Set([
  "_internal/net/dial.js: Deno.startTls",
  "_internal/records.js: JSON.isRawJSON",
  "raft/simulation/machine/virtual_globals.js: Temporal",
  "raft/simulation/machine/virtual_globals.js: Temporal.Instant",
  "raft/simulation/machine/virtual_globals.js: Temporal.Now",
  "rpc/browser_client.js: WebSocket",
  // For a request that came from `Deno.serve`.
  "rpc/server.js: Deno.upgradeWebSocket",
  "web/request/upgrade_guard.js: WebSocket",
  "web/websocket/deno_upgrade.js: Deno.upgradeWebSocket",
  // For a socket of that class.
  "rpc/transports.js: WebSocket",
  "rpc/transports.js: WebSocket.CONNECTING",
  "rpc/transports.js: WebSocket.OPEN",
  "web/server/http_workers.js: navigator",
]);

/** The stand-ins, and what only Deno runs. The console loads some of the latter for its clients. */
const UNCHECKED = /^(?:_internal\/node|cloud\/container|cloud\/platform)\//;

/** What a runtime lacks: globals and static members by full name, methods by their own. */
export interface Gaps {
  names: ReadonlySet<string>;
  methods: ReadonlySet<string>;
}

/** Compares the built-ins of Deno with those of Node.js and the stand-in for `Deno` in `tree`. */
async function findGaps(node: string, tree: string): Promise<Gaps> {
  const list = async (...program: string[]): Promise<Set<string>> =>
    new Set(
      JSON.parse(
        await run(ROOT, [...program, join(ROOT, ".ci", "install", "built_ins.mjs"), "--print"]),
      ),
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

/** Lists the gaps that compiled code uses, by position, and adds the names it defines to `defined`. */
export function usedGaps(code: string, gaps: Gaps, defined: Set<string>): [number, string][] {
  const file = parseScript(code);
  const free = freeNames(file);
  const used: [number, string][] = [];
  (function visit(node: ts.Node): void {
    if (ts.isIdentifier(node)) {
      const isGap = free.has(node.text) && gaps.names.has(node.text) && roleOf(node) === "use";
      if (isGap) used.push([node.end, node.text]);
    } else if (ts.isPropertyAccessExpression(node)) {
      const owner = ts.isIdentifier(node.expression) ? node.expression.text : "";
      const name = `${owner}.${node.name.text}`;
      if (gaps.names.has(name) && (free.has(owner) || owner === "Deno")) {
        used.push([node.end, name]);
      } else if (
        gaps.methods.has(node.name.text) && ts.isCallExpression(node.parent) &&
        node.parent.expression === node
      ) {
        used.push([node.end, `.${node.name.text}`]);
      }
    } else if ((ts.isClassElement(node) || ts.isObjectLiteralElementLike(node)) && node.name) {
      defined.add(`.${node.name.getText()}`);
    }
    ts.forEachChild(node, visit);
  })(file);
  return used;
}

/**
 * Checks the files of a built package. A method is passed over if the package has
 * one of the same name; the tests on Node.js are the check for those.
 */
export async function findUncovered(node: string, tree: string): Promise<string[]> {
  const gaps = await findGaps(node, tree);
  const defined = new Set<string>();
  const uses = new Set<string>();
  for (const path of readdirSync(tree, { recursive: true, encoding: "utf8" })) {
    if (!/(?<!\.refusal)\.m?js$/.test(path)) continue;
    const code = Deno.readTextFileSync(join(tree, path));
    // A comment begins each module of a chunk.
    const starts = [...code.matchAll(/^\/\/ (\S+)\.js$/gm)];
    for (const [position, name] of usedGaps(code, gaps, defined)) {
      uses.add(`${starts.findLast(({ index }) => index < position)![1]}.js: ${name}`);
    }
  }
  return [...uses].filter((use) =>
    !defined.has(use.split(": ")[1]!) && !GUARDED.has(use) && !UNCHECKED.test(use)
  );
}
