/**
 * `tag`: tags made, listed, removed and verified.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { columnLayout } from "../verbs/column_layout.ts";
import { reportSignature } from "../verbs/signing.ts";
import { die, Exit } from "../verbs/context.ts";
import { deleteTags, makeTag, type TagOptions } from "../verbs/tag.ts";
import { wildmatch } from "../wildmatch.ts";
import type { Cli } from "./cli.ts";
import { printColumns } from "./_columns.ts";
import { type Options, type OptionSpecs, parseOptions, usageError } from "./_options.ts";
import {
  expandRefFormat,
  FILTER_OPTIONS,
  filterRows,
  type RefRow,
  sortRows,
} from "./_ref_format.ts";

const USAGE = "git tag [options] NAME [OBJECT]\n" +
  "       git tag [options] [--list PATTERN...]\n" +
  "       git tag (-d | -v) NAME...";

/** Options that belong to the list only, in the order in which they are complained about. */
const LIST_ONLY = ["n", "contains", "no-contains", "points-at", "merged", "no-merged"];

const OPTIONS: OptionSpecs = [
  { names: ["l", "list"] },
  { names: ["n"], kind: "optional" },
  { names: ["d", "delete"] },
  { names: ["v", "verify"] },
  { names: ["a", "annotate"] },
  { names: ["m", "message"], kind: "list" },
  { names: ["F", "file"], kind: "value" },
  { names: ["e", "edit"] },
  { names: ["s", "sign"] },
  { names: ["u", "local-user"], kind: "value" },
  { names: ["f", "force"] },
  { names: ["cleanup"], kind: "value" },
  { names: ["create-reflog"] },
  { names: ["column"], kind: "optional" },
  ...FILTER_OPTIONS,
];

/** `git tag` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    USAGE,
  );
  const modes = ["list", "delete", "verify"].filter((name) => o.flag(name));
  if (modes.length > 1) {
    throw new Exit(
      129,
      `error: Cannot combine --${modes[0]} with --${modes[1]}\n`,
    );
  }
  let mode: string | undefined = modes[0];
  const listing = LIST_ONLY.filter((name) => o.given(name));
  if (mode === undefined && (o.rest.length === 0 || listing.length > 0)) mode = "list";
  if (
    mode !== undefined && o.lastOf("sign", "local-user", "annotate", "message", "file", "force")
  ) throw usageError("", USAGE);
  if (mode === "list") return listTags(cli, o);
  if (listing.length > 0) die(`--${listing[0]} works only when tags are listed`);
  if (mode === "delete") return deleteTags(cli, o.rest);
  if (mode === "verify") return verifyTags(cli, o.rest, o.text("format"));
  if (o.rest.length > 2) die("There are more arguments than this command takes");
  return makeTag(cli, o.rest[0]!, o.rest[1] ?? "HEAD", tagOptions(o));
}

function verifyTags(cli: Cli, names: ByteString[], format: ByteString | undefined): number {
  let failed = 0;
  for (const name of names) {
    const id = cli.repo.refs.id(`refs/tags/${name}`);
    if (id === undefined) {
      failed = cli.error(`There is no tag '${name}'`);
      continue;
    }
    if (!reportSignature(cli, "tag", id, name, { show: format === undefined, raw: false })) {
      failed = 1;
    } else if (format !== undefined) {
      cli.out(
        `${expandRefFormat(cli, format, { name: `refs/tags/${name}`, id }, (text) => text)}\n`,
      );
    }
  }
  return failed;
}

function listTags(cli: Cli, o: Options): number {
  const { repo } = cli;
  const columns = columnLayout(cli, "tag", o.every("column"));
  const lines = o.given("n") && !o.negated("n") ? o.values.get("n") : undefined;
  if (lines !== undefined && o.given("column") && !o.negated("column")) {
    die("Cannot combine --column with -n");
  }
  let rows: RefRow[] = repo.refs.list("refs/tags/").filter((ref) => !ref.broken).map((ref) => ({
    name: ref.name,
    id: ref.id,
    symbolic: ref.symbolic,
  }));
  const fold = o.flag("ignore-case");
  if (o.rest.length > 0) {
    rows = rows.filter((row) =>
      o.rest.some((pattern) => wildmatch(pattern, row.name.slice(10), { fold }))
    );
  }
  rows = filterRows(cli, rows, o);
  const keys = o.list("sort").length > 0 ? o.list("sort") : repo.config.all("tag.sort");
  sortRows(cli, rows, keys.length > 0 ? [...keys].reverse() : ["refname"], fold);
  const count = lines === true ? 1 : lines === undefined ? undefined : Number(lines);
  if (count !== undefined && !(count >= 0)) {
    throw new Exit(129, "error: The value of -n must be a number\n");
  }
  const format = o.text("format") ??
    (count === undefined || count === 0
      ? "%(refname:strip=2)"
      : `%(align:15)%(refname:strip=2)%(end) %(contents:lines=${count})`);
  const color = o.order.findLast(([key]) => key === "color")?.[1];
  const colored = color === undefined || color === "auto"
    ? cli.useColor("color.ui")
    : color === true || color === "always";
  for (const row of rows) row.color = colored;
  const shown = rows.map((row) => expandRefFormat(cli, format, row, (text) => text));
  if (count === undefined) printColumns(cli, shown, columns, { padding: 2 });
  else for (const line of shown) cli.out(`${line}\n`);
  return 0;
}

function tagOptions(o: Options): TagOptions {
  return {
    annotate: o.toggle("annotate"),
    cleanup: o.text("cleanup"),
    createReflog: o.toggle("create-reflog"),
    edit: o.toggle("edit"),
    file: o.text("file"),
    force: o.toggle("force"),
    localUser: o.text("local-user"),
    message: o.list("message"),
    sign: o.toggle("sign"),
  };
}
