/**
 * `tag`: tags made, listed, removed and verified.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { columnLayout } from "../verbs/column_layout.ts";
import { reportSignature } from "../verbs/signing.ts";
import { die, Exit } from "../verbs/context.ts";
import { deleteTags, makeTag, type TagOptions } from "../verbs/tag.ts";
import { matchesGlob } from "../text/glob.ts";
import type { Cli } from "./cli.ts";
import { printColumns } from "./_columns.ts";
import {
  optionName,
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseSeveralModes,
  refuseTogether,
} from "../verbs/option_parser.ts";
import {
  expandRefFormat,
  FILTER_OPTIONS,
  filterRows,
  FILTERS,
  type RefRow,
  sortRows,
} from "./_ref_format.ts";
import { type Form, performForm } from "./_forms.ts";
import { padToWidth } from "./_ref_template.ts";

const USAGE = "git tag [options] NAME [OBJECT]\n" +
  "       git tag [options] [--list PATTERN...]\n" +
  "       git tag (-d | -v) NAME...";

const OPTIONS: OptionSpecs = [
  { names: ["a", "annotate"] },
  { names: ["cleanup"], kind: "value" },
  { names: ["column"], kind: "optional" },
  { names: ["create-reflog"] },
  { names: ["d", "delete"] },
  { names: ["e", "edit"] },
  { names: ["F", "file"], kind: "value" },
  { names: ["f", "force"] },
  { names: ["l", "list"] },
  { names: ["u", "local-user"], kind: "value" },
  { names: ["m", "message"], kind: "list" },
  { names: ["n"], kind: "optional" },
  { names: ["s", "sign"] },
  { names: ["v", "verify"] },
  ...FILTER_OPTIONS,
];

const QUERIES = [...FILTERS, "n"];

const FORMS: readonly Form[] = [
  {
    allows: ["annotate", "file", "force", "local-user", "message", "sign"],
    operands: [1, Infinity],
    perform: create,
  },
  { allows: ["list", ...QUERIES], perform: listTags },
  { needs: "delete", perform: (cli, o) => deleteTags(cli, o.rest) },
  { needs: "verify", perform: (cli, o) => verifyTags(cli, o.rest, o.text("format")) },
  {
    allows: ["delete", "verify", ...QUERIES],
    perform: (_, o) => die(`${optionName(o.lastOf(...QUERIES)!)} works only when tags are listed`),
  },
];

/** `git tag` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  refuseSeveralModes(o, "delete", "list", "verify");
  return performForm(cli, o, FORMS, USAGE);
}

function create(cli: Cli, o: Options): number {
  const [name, target = "HEAD", surplus] = o.rest;
  if (surplus !== undefined) die(`A tag has one name and one object; '${surplus}' is one too many`);
  return makeTag(cli, name!, target, tagOptions(o));
}

/** Narrows the names to those that exist, then to those with a good signature, which it lists. */
function verifyTags(cli: Cli, names: ByteString[], format: ByteString | undefined): number {
  const asked = names.map((name) => ({ name, id: cli.repo.refs.id(`refs/tags/${name}`) }));
  const missing = asked.filter(({ id }) => id === undefined);
  for (const { name } of missing) cli.error(`There is no tag '${name}'`);

  const display = { show: format === undefined, raw: false };
  const trusted = asked.filter(({ name, id }) =>
    id && reportSignature(cli, "tag", id, name, display)
  )
    .map(({ name, id }) => ({ name: `refs/tags/${name}`, id: id! }));

  if (format !== undefined) {
    cli.out(joinLines(trusted.map((ref) => expandRefFormat(cli, format, ref, (text) => text))));
  }
  return trusted.length === names.length ? 0 : 1;
}

/** The width of the names beside which `-n` shows messages. */
const NAME_COLUMNS = 15;

function shortName({ name }: RefRow): ByteString {
  return name.slice("refs/tags/".length);
}

/** The tags that a listing shows, in its order. */
function chosenTags(cli: Cli, o: Options): RefRow[] {
  const fold = o.flag("ignore-case");
  const isWanted = (ref: RefRow) =>
    o.rest.length === 0 || o.rest.some((pattern) => matchesGlob(pattern, shortName(ref), { fold }));
  const rows = filterRows(
    cli,
    cli.repo.refs.list("refs/tags/").filter((ref) => !ref.broken && isWanted(ref)),
    o,
  );

  const keys = [o.list("sort"), cli.config.all("tag.sort")].find(({ length }) => length > 0);
  sortRows(cli, rows, keys?.toReversed() ?? ["refname"], fold);
  return rows;
}

/** Builds the function that shows a tag. */
function presenterOf(cli: Cli, o: Options): (row: RefRow) => ByteString {
  const lines = Number(o.optional("n") ?? 0);
  if (!(lines >= 0)) throw new Exit(129, "error: The value of -n must be a number\n");

  const when = o.optional("color") ?? "auto";
  const color = when === "auto" ? cli.useColor("color.ui") : when === true || when === "always";
  const expand = (format: ByteString, row: RefRow) =>
    expandRefFormat(cli, format, { ...row, color }, (text) => text);

  const format = o.text("format");
  if (format !== undefined) return (row) => expand(format, row);
  if (lines === 0) return shortName;
  return (row) =>
    `${padToWidth(shortName(row), NAME_COLUMNS)} ${expand(`%(contents:lines=${lines})`, row)}`;
}

function listTags(cli: Cli, o: Options): void {
  refuseTogether(o, "column", "n");
  const columns = columnLayout(cli, "tag", o.every("column"));
  const entries = chosenTags(cli, o).map(presenterOf(cli, o));

  if (o.flag("n")) cli.out(joinLines(entries));
  else printColumns(cli, entries, columns, { padding: 2 });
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
