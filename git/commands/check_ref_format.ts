/**
 * `check-ref-format`: is this a name of a reference.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { isRefName, isShortName } from "../refs/ref_name.ts";
import { spellOutBranch } from "../revision.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import { type Form, performForm } from "./_forms.ts";

const USAGE = "git check-ref-format [options] REF\n       git check-ref-format --branch NAME";

const OPTIONS: OptionSpecs = [
  { names: ["allow-onelevel"] },
  { names: ["branch"], kind: "value", negatable: false },
  { names: ["print", "normalize"], negatable: false },
  { names: ["refspec-pattern"], negatable: false },
];

function checkRef(cli: Cli, o: Options): number {
  const rules = { oneLevel: o.flag("allow-onelevel"), pattern: o.flag("refspec-pattern") };
  const tidied = o.flag("normalize") ? o.rest[0]!.replace(/(?<=^|\/)\//g, "") : undefined;
  const isValid = isRefName(tidied ?? o.rest[0]!, rules);

  if (isValid && tidied) cli.out(`${tidied}\n`);
  return isValid ? 0 : 1;
}

function checkBranch(cli: Cli, o: Options): void {
  const typed = o.text("branch")!;
  const name = cli.findRepository() ? spellOutBranch(cli.repo, typed) : typed;
  cli.out(isShortName(name) ? `${name}\n` : die(`'${typed}' is not a valid branch name`));
}

const FORMS: readonly Form[] = [
  {
    allows: ["allow-onelevel", "normalize", "refspec-pattern"],
    operands: [1, 1],
    perform: checkRef,
  },
  { needs: "branch", operands: [0, 0], perform: checkBranch },
];

/** `git check-ref-format` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE, { stopAtArgument: true, forwardsOthers: true });
  // Scripts pass the names that they have checked to other commands, which would see an option.
  if (o.rest.some((word) => word.startsWith("-"))) throw usageError("", USAGE);
  return performForm(cli, o, FORMS, USAGE);
}
