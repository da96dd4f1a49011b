/**
 * `show-ref`: references listed or verified.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import type { RefEntry } from "../refs/ref_store.ts";

const OPTIONS: OptionSpecs = [
  { names: ["abbrev"], kind: "optional" },
  { names: ["d", "dereference"] },
  { names: ["exclude-existing"], kind: "optional", unread: "refused" },
  { names: ["s", "hash"], kind: "optional" },
  { names: ["head"] },
  { names: ["heads"] },
  { names: ["q", "quiet"] },
  { names: ["tags"] },
  { names: ["verify"] },
];

/** The refs to show, and the way in which the command ends after them. */
interface Selection {
  readonly refs: readonly RefEntry[];
  readonly failure: Exit | undefined;
}

/** Selects the refs whose names end in a pattern, in the chosen namespaces. */
function matching({ repo }: Cli, o: Options): Selection {
  const folders = ["heads", "tags"].filter((kind) => o.flag(kind)).map((kind) => `refs/${kind}/`);
  const endings = o.rest.length > 0 ? o.rest.map((pattern) => `/${pattern}`) : [""];
  const refs = (folders.length > 0 ? folders : ["refs/"])
    .flatMap((folder) => repo.refs.list(folder))
    .filter(({ name, broken }) => !broken && endings.some((end) => `/${name}`.endsWith(end)));

  const head = o.flag("head") && repo.refs.id("HEAD");
  if (head) refs.unshift({ name: "HEAD", id: head });
  return { refs, failure: refs.length === 0 ? new Exit(1) : undefined };
}

/** Selects refs by their full names, up to the first that is missing. */
function named({ repo }: Cli, o: Options): Selection {
  const ids = o.rest.map((name) => /^(HEAD$|refs\/)/.test(name) ? repo.refs.id(name) : undefined);
  const count = [...ids, undefined].indexOf(undefined);
  const refs = o.rest.slice(0, count).map((name, at) => ({ name, id: ids[at]! }));
  if (count > 0 && count === ids.length) return { refs, failure: undefined };

  const missing = o.rest[count] ?? die("Name the ref to verify");
  const text = `fatal: There is no ref with the full name '${missing}'\n`;
  return { refs, failure: o.flag("quiet") ? new Exit(1) : new Exit(128, text) };
}

/** Builds the function that gives the lines of a ref. */
function formatterOf(cli: Cli, o: Options): (ref: RefEntry) => ByteString {
  if (o.flag("quiet")) return () => "";

  const width = Number(
    o.text("hash") ?? o.text("abbrev") ?? (o.flag("abbrev") && cli.abbrevLength),
  );
  const spell = (id: ObjectId) => width > 0 ? cli.abbrev(id, width) : id;
  const line = ({ name, id }: RefEntry) =>
    o.flag("hash") ? `${spell(id)}\n` : `${spell(id)} ${name}\n`;
  if (!o.flag("dereference")) return line;

  return (ref) => {
    const inner = peelTo(cli.repo.objects, ref.id, "any") ?? ref.id;
    return line(ref) + (inner === ref.id ? "" : `${spell(inner)} ${ref.name}^{}\n`);
  };
}

/** `git show-ref` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, "git show-ref [options] [--] [PATTERN...]");
  const { refs, failure } = (o.flag("verify") ? named : matching)(cli, o);
  const format = formatterOf(cli, o);

  for (const ref of refs) {
    if (!cli.repo.objects.has(ref.id)) die(`${ref.name} points to ${ref.id}, which is missing`);
    cli.out(format(ref));
  }
  if (failure !== undefined) throw failure;
  return 0;
}
