/**
 * The programs that `difftool` and `mergetool` start.
 *
 * @module
 */
import { type ByteString, decodeText, shellQuote } from "../_bytes.ts";
import { runChild, shellCommand } from "../system/program.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import type { Options } from "../verbs/option_parser.ts";

const VIM = [
  '-dfR "$LOCAL" "$REMOTE"',
  '-df "+wincmd b" "+wincmd J" "$LOCAL" "$BASE" "$REMOTE" "$MERGED"',
];
const BOTH = '"$LOCAL" "$REMOTE"';
/** The program of a tool, and its arguments for a diff and for a merge. */
const KNOWN = new Map([
  ["vimdiff", ["vim", ...VIM]],
  ["nvimdiff", ["nvim", ...VIM]],
  ["gvimdiff", ["gvim", ...VIM]],
  ["meld", ["meld", BOTH, '--output="$MERGED" "$LOCAL" "$BASE" "$REMOTE"']],
  ["kdiff3", ["kdiff3", BOTH, `--auto -o "$MERGED" "$BASE" ${BOTH}`]],
  ["opendiff", ["opendiff", `${BOTH} | cat`, `${BOTH} -ancestor "$BASE" -merge "$MERGED" | cat`]],
  ["vscode", ["code", `--wait --diff ${BOTH}`, `--wait --merge ${BOTH} "$BASE" "$MERGED"`]],
]);

/** The tool that options and settings choose, with its line for the shell. */
export function chooseTool(
  { config }: Cli,
  o: Options,
  kind: "diff" | "merge",
): { name: ByteString; line: ByteString } {
  const setting = (key: string) => config.get(kind + key) ?? config.get(`merge${key}`);
  const advice = `set ${kind}.tool to one of ${
    [...KNOWN.keys()].join(", ")
  }, or to a name with ${kind}tool.<name>.cmd`;
  const name = o.text("tool") ?? (o.flag("gui") ? setting(".guitool") : undefined) ??
    setting(".tool") ?? die(`no tool is configured; ${advice}`);
  const line = setting(`tool.${name}.cmd`);
  if (line !== undefined) return { name, line };
  const [program, diff, merge] = KNOWN.get(name) ?? die(`unknown tool '${name}'; ${advice}`);
  return {
    name,
    line: `${shellQuote(setting(`tool.${name}.path`) ?? program!)} ${
      kind === "diff" ? diff : merge
    }`,
  };
}

/** Runs a tool's line with the names of its files; returns its exit code. */
export function runTool(
  cli: Cli,
  line: ByteString,
  files: Record<"LOCAL" | "REMOTE" | "BASE" | "MERGED", ByteString>,
): number {
  cli.flush();
  return runChild(shellCommand(line), {
    inherit: true,
    env: Object.fromEntries(Object.entries(files).map(([name, path]) => [name, decodeText(path)])),
  });
}
