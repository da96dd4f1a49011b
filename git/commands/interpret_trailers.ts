/**
 * `git interpret-trailers`: adds and reads the trailers of messages, by the settings `trailer.*`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { stat, writeFileAtomically } from "../_files.ts";
import { CHOICES, interpretTrailers, type NewTrailer, type Policy } from "../verbs/add_trailers.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";

const OPTIONS: OptionSpecs = [
  { names: ["if-exists"], kind: "value" },
  { names: ["if-missing"], kind: "value" },
  { names: ["in-place"] },
  { names: ["no-divider"] },
  { names: ["only-input"] },
  { names: ["only-trailers"] },
  { names: ["parse"], negatable: false },
  { names: ["trailer"], kind: "list" },
  { names: ["trim-empty"] },
  { names: ["unfold"] },
  { names: ["where"], kind: "value" },
];

const USAGE = "git interpret-trailers [options] [FILE...]";

const POLICY_KEYS = new Map<string, keyof Policy>([
  ["if-exists", "ifexists"],
  ["if-missing", "ifmissing"],
  ["where", "where"],
]);

/** The policy that holds after some options. */
function policyAfter(options: Options["order"]): Policy {
  return Object.fromEntries(
    options.filter(([name]) => POLICY_KEYS.has(name))
      .map(([name, value]) => [POLICY_KEYS.get(name), value || undefined]),
  );
}

/** The trailers since the last `--no-trailer`, each under the options to its left. */
function additionsOf({ order }: Options): NewTrailer[] {
  const start = order.findLastIndex(([name, value]) => name === "trailer" && value === false);
  return order.flatMap(([name, value], at) =>
    name === "trailer" && at > start
      ? { ...policyAfter(order.slice(0, at)), text: String(value) }
      : []
  );
}

/** `git interpret-trailers` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  if (o.rest.length === 0 && o.flag("in-place")) die("--in-place needs a file");
  for (const [name, key] of POLICY_KEYS) {
    const isKnown = (value: ByteString | boolean) =>
      value === false || CHOICES[key].includes(String(value).toLowerCase());
    if (!o.every(name).every(isKnown)) {
      throw usageError(`error: Cannot use this value of --${name}`, USAGE);
    }
  }

  const additions = additionsOf(o);
  if (additions.length > 0 && (o.flag("only-input") || o.flag("parse"))) {
    throw usageError("fatal: Cannot combine --trailer with --only-input or --parse", USAGE);
  }

  for (const name of o.rest.length === 0 ? ["-"] : o.rest) {
    const text = interpretTrailers(cli, cli.readArgument(name), additions, {
      onlyTrailers: o.flag("only-trailers") || o.flag("parse"),
      onlyInput: o.flag("only-input") || o.flag("parse"),
      unfold: o.flag("unfold") || o.flag("parse"),
      noDivider: o.flag("no-divider"),
      trimEmpty: o.flag("trim-empty"),
    });
    const path = cli.fileArgument(name);
    if (o.flag("in-place")) writeFileAtomically(path, text, { mode: stat(path)?.mode ?? 0o666 });
    else cli.out(text);
  }
  return 0;
}
