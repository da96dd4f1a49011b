/**
 * `symbolic-ref`: symbolic references read and changed.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { shortenRef } from "../ref_filter.ts";
import { isRefName } from "../refs/ref_name.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "./_options.ts";

const OPTIONS: OptionSpecs = [
  { names: ["q", "quiet"] },
  { names: ["d", "delete"] },
  { names: ["short"] },
  { names: ["recurse"] },
  { names: ["m"], kind: "value" },
];

/** `git symbolic-ref` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git symbolic-ref [options] NAME [TARGET]\n       git symbolic-ref --delete NAME",
  );
  const { refs } = cli.repo;
  if (o.given("m") && o.text("m") === "") die("The message of -m may not be empty");
  const [name, target] = o.rest;
  if (name === undefined) throw usageError("", "git symbolic-ref");
  const read = (): ByteString | undefined => {
    const value = refs.read(name);
    return value?.kind === "symbolic" ? value.target : undefined;
  };
  if (o.flag("delete")) {
    const now = read();
    if (now === undefined) {
      if (o.flag("quiet")) return 1;
      die(`Cannot delete ${name} with this command: it holds an object ID`);
    }
    if (name === "HEAD") die("Cannot delete HEAD: a repository needs it");
    refs.update({ name, newId: cli.repo.algorithm.zero, noDeref: true });
    return 0;
  }
  if (target === undefined) {
    const now = o.negated("recurse")
      ? read()
      : read() === undefined
      ? undefined
      : refs.resolve(name)?.target ?? read();
    if (now === undefined) {
      if (o.flag("quiet")) return 1;
      die(`${name} does not point to another ref`);
    }
    cli.out(`${o.flag("short") ? shortenRef(cli.repo, now, false) : now}\n`);
    return 0;
  }
  if (name === "HEAD" && !target.startsWith("refs/")) {
    die("HEAD must point to a name that begins with refs/");
  }
  if (!isRefName(target, { oneLevel: true })) {
    die(`Cannot point '${name}' to '${target}': the name is not allowed`);
  }
  refs.setSymbolic(name, target, o.text("m") ?? "");
  return 0;
}
