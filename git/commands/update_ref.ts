/**
 * `update-ref`: references changed safely, one or a transaction.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { RefUpdate } from "../refs/ref_store.ts";
import { RefTransaction } from "../refs/ref_transaction.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { type Form, performForm, reflogReason } from "./_forms.ts";
import { type Control, idOfValue, readRefScript } from "./_ref_script.ts";

const OPTIONS: OptionSpecs = [
  { names: ["create-reflog"] },
  { names: ["d"] },
  { names: ["m"], kind: "value" },
  { names: ["no-deref"] },
  { names: ["stdin"] },
  { names: ["z"] },
];

const USAGE = "git update-ref [options] REF NEW [EXPECTED]\n" +
  "       git update-ref [options] -d REF [EXPECTED]\n" +
  "       git update-ref [options] --stdin";

/** The part of every update that comes from the options. */
function sharedFields(o: Options): Omit<RefUpdate, "name"> {
  return {
    message: reflogReason(o),
    noDeref: o.flag("no-deref"),
    createReflog: o.flag("create-reflog"),
  };
}

/**
 * Runs a script by its grammar. The input may end anywhere: that commits updates which no control
 * word came before, and drops any others.
 *
 *     script      = update* (transaction | ending) transaction*
 *     transaction = "start" update* ending
 *     ending      = "prepare"? ("commit" | "abort")
 */
class ScriptRunner {
  readonly #cli: Cli;
  readonly #shared: Omit<RefUpdate, "name">;
  readonly #statements: Iterator<RefUpdate | Control, undefined>;

  constructor(cli: Cli, o: Options) {
    this.#cli = cli;
    this.#shared = sharedFields(o);
    this.#statements = readRefScript(cli, o.flag("z"));
  }

  run(): void {
    const updates: RefUpdate[] = [];
    const word = this.#readUntil(["start", "prepare", "commit", "abort"], updates);
    if (word === undefined) return this.#cli.repo.refs.transaction(updates);

    if (word === "start") this.#transaction(updates);
    else this.#ending(word, updates);
    while (this.#readUntil(["start"])) this.#transaction([]);
  }

  #transaction(updates: RefUpdate[]): void {
    this.#confirm("start");
    const word = this.#readUntil(["prepare", "commit", "abort"], updates);
    if (word !== undefined) this.#ending(word, updates);
  }

  #ending(word: Control, updates: readonly RefUpdate[]): void {
    if (word === "commit") this.#cli.repo.refs.transaction(updates);
    const outcome = word === "prepare" ? this.#holdLocks(updates) : word;
    if (outcome !== undefined) this.#confirm(outcome);
  }

  /** Holds the locks until the script decides, and returns its decision. */
  #holdLocks(updates: readonly RefUpdate[]): Control | undefined {
    const transaction = new RefTransaction(this.#cli.repo.refs, updates);
    let decision: Control | undefined;
    try {
      transaction.prepare();
      this.#confirm("prepare");
      decision = this.#readUntil(["commit", "abort"]);
    } finally {
      if (decision === "commit") transaction.commit();
      else transaction.abort();
    }
    return decision;
  }

  /** Reads up to one of `words`. Updates are allowed on the way if there is a list for them. */
  #readUntil(words: readonly Control[], updates?: RefUpdate[]): Control | undefined {
    for (;;) {
      const { value } = this.#statements.next();
      if (value === undefined) return undefined;
      if (typeof value === "object" && updates) updates.push({ ...this.#shared, ...value });
      else {return words.find((word) => word === value) ??
          die(`The input must go on with '${words.join("' or '")}'`);}
    }
  }

  #confirm(word: Control): void {
    this.#cli.out(`${word}: ok\n`);
    this.#cli.flush();
  }
}

function set(cli: Cli, o: Options): void {
  const [name, ...values] = o.rest;
  if (values[0] === "") die(`The new value of '${name}' is empty; pass -d to delete a ref`);

  const [newId, oldId] = values.map((text) => idOfValue(cli, text));
  cli.repo.refs.update({ ...sharedFields(o), name: name!, newId, oldId });
}

function remove(cli: Cli, o: Options): number {
  const { refs, algorithm: { zero } } = cli.repo;
  const [name, ...values] = o.rest;
  const oldId = values.map((text) => idOfValue(cli, text)).find((id) => id !== zero);

  try {
    refs.update({ ...sharedFields(o), name: name!, newId: zero, oldId });
    return 0;
  } catch (error) {
    if (error instanceof GitError) return cli.error(error.message);
    throw error;
  }
}

const FORMS: readonly Form[] = [
  { operands: [2, 3], perform: set },
  { needs: "d", operands: [1, 2], perform: remove },
  {
    needs: "stdin",
    allows: ["z"],
    operands: [0, 0],
    perform: (cli, o) => new ScriptRunner(cli, o).run(),
  },
];

/** `git update-ref` */
export function run(cli: Cli, args: ByteString[]): number {
  return performForm(cli, parseOptions(cli, args, OPTIONS, USAGE), FORMS, USAGE);
}
