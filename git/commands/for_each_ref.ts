/**
 * `for-each-ref`: references by a format.
 *
 * @module
 */
import { type ByteString, shellQuote } from "../_bytes.ts";
import { currentProcess } from "../_process.ts";
import { die } from "../verbs/context.ts";
import { matchesGlob } from "../text/glob.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "../verbs/option_parser.ts";
import {
  expandRefFormat,
  FILTER_OPTIONS,
  filterRows,
  type RefRow,
  sortRows,
} from "./_ref_format.ts";

const OPTIONS: OptionSpecs = [
  { names: ["s", "shell"] },
  { names: ["p", "perl"] },
  { names: ["python"] },
  { names: ["tcl"] },
  ...FILTER_OPTIONS,
];

/** `git for-each-ref` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git for-each-ref [options] [PATTERN...]";
  const o = parseOptions(cli, args, OPTIONS, usage);
  const { repo } = cli;
  const quoting = ["shell", "perl", "python", "tcl"].filter((name) => o.flag(name));
  if (quoting.length > 1) {
    throw usageError("error: Choose only one of --shell, --perl, --python and --tcl", usage);
  }
  const count = o.text("count");
  if (count !== undefined && !(Number(count) >= 0)) {
    throw usageError(`error: --count must be zero or more, not ${count}`, usage);
  }
  const quote = (text: ByteString): ByteString => {
    switch (quoting[0]) {
      case "shell":
        return shellQuote(text);
      case "perl":
        return `'${text.replace(/([\\'])/g, "\\$1")}'`;
      case "python":
        return `'${text.replace(/([\\'])/g, "\\$1").replaceAll("\n", "\\n")}'`;
      case "tcl":
        return `"${
          text.replace(/([[\]{}$\\"])/g, "\\$1").replaceAll("\n", "\\n").replaceAll("\t", "\\t")
        }"`;
      default:
        return text;
    }
  };
  let rows: RefRow[] = [];
  for (const ref of repo.refs.list()) {
    if (
      o.rest.length > 0 && !o.rest.some((pattern) => {
        const bare = pattern.replace(/\/+$/, "");
        const fold = o.flag("ignore-case");
        const full = fold ? ref.name.toLowerCase() : ref.name;
        const wanted = fold ? bare.toLowerCase() : bare;
        return full === wanted || full.startsWith(`${wanted}/`) ||
          matchesGlob(pattern, ref.name, { pathname: true, fold });
      })
    ) continue;
    if (ref.broken) {
      cli.warn(
        ref.symbolic === undefined
          ? `Skipping ${ref.name}, which is damaged`
          : `Skipping ${ref.name}, which points to a missing ref`,
      );
      continue;
    }
    rows.push({ name: ref.name, id: ref.id, symbolic: ref.symbolic });
  }
  rows = filterRows(cli, rows, o);
  const keys = o.list("sort");
  sortRows(cli, rows, keys.length > 0 ? [...keys].reverse() : ["refname"], o.flag("ignore-case"));
  if (count !== undefined && Number(count) > 0) rows = rows.slice(0, Number(count));
  const format = o.text("format") ?? "%(objectname) %(objecttype)\t%(refname)";
  const [unclosed] = /%\([^)]*$/.exec(format.replaceAll("%%", "")) ?? [];
  if (unclosed !== undefined) {
    throw usageError(`error: The format lacks a ')' after ${unclosed}`, usage);
  }
  if (quoting[0] !== undefined && quoting[0] !== "perl" && /%\(\*?raw\)/.test(format)) {
    die(`Cannot quote the raw bytes of --format=${format} for a shell, Python or Tcl`);
  }
  const color = o.order.findLast(([key]) => key === "color")?.[1];
  const colored = color === true || color === "always" ||
    ((color === undefined || color === "auto") && currentProcess().isTerminal("stdout"));
  for (const row of rows) row.color = colored;
  for (const row of rows) cli.out(`${expandRefFormat(cli, format, row, quote)}\n`);
  return 0;
}
