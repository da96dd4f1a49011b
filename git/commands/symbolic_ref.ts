/**
 * `symbolic-ref`: symbolic references read and changed.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { shortenRef } from "../refs/ref_filter.ts";
import { isAddressable, isRefName } from "../refs/ref_name.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { type Form, performForm, reflogReason } from "./_forms.ts";
import { targetOf } from "../refs/ref_trail.ts";

const OPTIONS: OptionSpecs = [
  { names: ["d", "delete"] },
  { names: ["m"], kind: "value" },
  { names: ["q", "quiet"] },
  { names: ["recurse"] },
  { names: ["short"] },
];

const USAGE = "git symbolic-ref [options] NAME [TARGET]\n       git symbolic-ref --delete NAME";

function directTarget({ repo }: Cli, name: ByteString): ByteString | undefined {
  return isAddressable(name) ? targetOf(repo.refs.read(name)) : undefined;
}

function show(cli: Cli, o: Options): number {
  const name = o.rest[0]!;
  const next = directTarget(cli, name);
  if (next === undefined) return o.flag("quiet") ? 1 : die(`There is no symbolic ref '${name}'`);

  const target = o.negated("recurse") ? next : cli.repo.refs.resolve(name)!.target;
  cli.out(`${o.flag("short") ? shortenRef(cli.repo, target, false) : target}\n`);
  return 0;
}

function point({ repo }: Cli, o: Options): void {
  const [name, target] = o.rest as [ByteString, ByteString];
  // A folder whose HEAD leads elsewhere is not recognised as a repository.
  const range = name === "HEAD" ? "refs/" : "";
  if (!isRefName(target, { oneLevel: true }) || !target.startsWith(range)) {
    die(`'${name}' must point to a valid name${range && ` below ${range}`}, not to '${target}'`);
  }

  repo.refs.setSymbolic(name, target, reflogReason(o));
}

function remove(cli: Cli, o: Options): void {
  const name = o.rest[0]!;
  if (name === "HEAD" || directTarget(cli, name) === undefined) {
    die(`Cannot delete '${name}': this takes a symbolic ref other than HEAD`);
  }

  cli.repo.refs.update({ name, newId: cli.repo.algorithm.zero, noDeref: true });
}

const FORMS: readonly Form[] = [
  { operands: [1, 1], perform: show },
  { operands: [2, 2], perform: point },
  { needs: "delete", operands: [1, 1], perform: remove },
];

/** `git symbolic-ref` */
export function run(cli: Cli, args: ByteString[]): number {
  return performForm(cli, parseOptions(cli, args, OPTIONS, USAGE), FORMS, USAGE);
}
