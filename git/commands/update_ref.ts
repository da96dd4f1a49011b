/**
 * `update-ref`: references changed safely, one or a transaction.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { unquotePath } from "../quote.ts";
import { isRefName } from "../refs/ref_name.ts";
import type { RefUpdate } from "../refs/ref_store.ts";
import { RefTransaction } from "../refs/ref_transaction.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "./_options.ts";

const OPTIONS: OptionSpecs = [
  { names: ["m"], kind: "value" },
  { names: ["d"] },
  { names: ["no-deref"] },
  { names: ["z"] },
  { names: ["stdin"] },
  { names: ["create-reflog"] },
];

/** `git update-ref` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git update-ref [options] REF NEW [EXPECTED]\n" +
    "       git update-ref [options] -d REF [EXPECTED]\n" +
    "       git update-ref [options] --stdin";
  const o = parseOptions(cli, args, OPTIONS, usage);
  const { repo } = cli;
  const message = o.text("m");
  if (message === "") die("The message of -m may not be empty");
  const noDeref = o.flag("no-deref");
  const zero = repo.algorithm.zero;
  if (o.flag("stdin")) {
    if (o.flag("d") || o.rest.length > 0) throw usageError("", usage);
    return updateRefStdin(cli, o.flag("z"), noDeref, message ?? "", o.flag("create-reflog"));
  }
  if (o.flag("z")) throw usageError("", usage);
  const [name, second, third] = o.rest;
  if (
    name === undefined || (o.flag("d") ? o.rest.length > 2 : o.rest.length < 2 || o.rest.length > 3)
  ) throw usageError("", usage);
  const oldText = o.flag("d") ? second : third;
  let oldId: ObjectId | undefined;
  if (oldText !== undefined) {
    oldId = oldText === "" ? zero : cli.tryRevision(oldText);
    if (oldId === undefined) die(`Cannot find an object named '${oldText}'`);
  }
  let newId: ObjectId = zero;
  if (!o.flag("d")) {
    const found = cli.tryRevision(second!);
    if (found === undefined) die(`Cannot find an object named '${second}'`);
    newId = found;
  }
  const update: RefUpdate = {
    name,
    newId,
    noDeref,
    message: message ?? "",
    createReflog: o.flag("create-reflog"),
  };
  if (oldId !== undefined && !(o.flag("d") && oldId === zero)) update.oldId = oldId;
  try {
    repo.refs.update(update);
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    if (o.flag("d")) return cli.error(error.message);
    die(`Cannot update '${name}': ${error.message}`);
  }
  return 0;
}

function updateRefStdin(
  cli: Cli,
  nul: boolean,
  noDerefDefault: boolean,
  message: ByteString,
  createReflog: boolean,
): number {
  const { repo } = cli;
  const zero = repo.algorithm.zero;
  let updates: RefUpdate[] = [];
  let noDeref = noDerefDefault;
  let transaction: RefTransaction | undefined;
  let state: "open" | "started" | "prepared" | "closed" = "open";
  const id = (text: ByteString, what: string, kind: "newvalue" | "oldvalue"): ObjectId => {
    if (text === "") return zero;
    const found = text === zero ? zero : cli.tryRevision(text);
    if (found === undefined) die(`${what}: invalid <${kind}>: ${text}`);
    return found;
  };
  const words = nul ? [...cli.stdinLines("\0")] : undefined;
  let at = 0;
  const lines: Iterable<ByteString> = words ?? cli.stdinLines("\n");

  const finish = (): void => {
    transaction ??= new RefTransaction(repo.refs, updates);
    try {
      if (state !== "prepared") transaction.prepare();
      transaction.commit();
    } catch (error) {
      transaction.abort();
      throw error;
    }
  };
  const run = (command: string, parts: ByteString[]): void => {
    const need = (n: number, optional: number): void => {
      if (parts[0] === undefined || parts[0] === "") die(`'${command}' lacks a ref`);
      if (!isRefName(parts[0], { oneLevel: true })) {
        die(`'${parts[0]}' is not allowed as the name of a ref`);
      }
      if (parts.length < n) {
        die(`'${command} ${parts[0]}' lacks a value`);
      }
      if (parts.length > n + optional) {
        die(`'${command} ${parts[0]}' has more arguments than it takes`);
      }
    };
    const push = (update: RefUpdate): void => {
      updates.push({ ...update, noDeref, message, createReflog });
      noDeref = noDerefDefault;
    };
    if (state === "started" && command === "start") die("A transaction has already started");
    if (state === "prepared" && command !== "commit" && command !== "abort") {
      die("Only 'commit' or 'abort' may follow 'prepare'");
    }
    if (state === "closed" && command !== "start") {
      die("The transaction has ended; begin another with 'start'");
    }
    switch (command) {
      case "update": {
        need(2, 1);
        if (nul && parts[1] === "") {
          cli.warn(`Deleting ${parts[0]}, because its 'update' has no new value`);
        }
        const newId = id(parts[1]!, `update ${parts[0]}`, "newvalue");
        push({
          name: parts[0]!,
          newId,
          ...(parts[2] === undefined || (nul && parts[2] === "")
            ? {}
            : { oldId: id(parts[2], `update ${parts[0]}`, "oldvalue") }),
        });
        return;
      }
      case "create": {
        need(2, 0);
        if (nul && parts[1] === "") die(`Cannot create ${parts[0]} without a value`);
        const newId = id(parts[1]!, `create ${parts[0]}`, "newvalue");
        if (newId === zero) die(`Cannot create ${parts[0]} with an ID of all zeros`);
        push({ name: parts[0]!, newId, oldId: zero });
        return;
      }
      case "delete": {
        need(1, 1);
        const oldId = parts[1] === undefined || (nul && parts[1] === "")
          ? undefined
          : id(parts[1], `delete ${parts[0]}`, "oldvalue");
        if (oldId === zero) die(`Cannot delete ${parts[0]} while expecting it to be absent`);
        push({ name: parts[0]!, newId: zero, ...(oldId === undefined ? {} : { oldId }) });
        return;
      }
      case "verify":
        need(1, 1);
        push({
          name: parts[0]!,
          oldId: parts[1] === undefined ? zero : id(parts[1], `verify ${parts[0]}`, "oldvalue"),
        });
        return;
      case "option":
        if (parts[0] !== "no-deref") die(`There is no option '${parts[0]}'`);
        noDeref = true;
        return;
      case "start":
        if (state === "closed") {
          updates = [];
          transaction = undefined;
        }
        state = "started";
        cli.out("start: ok\n");
        break;
      case "prepare":
        transaction = new RefTransaction(repo.refs, updates);
        try {
          transaction.prepare();
        } catch (error) {
          transaction.abort();
          if (error instanceof GitError) die(`prepare: ${error.message}`);
          throw error;
        }
        state = "prepared";
        cli.out("prepare: ok\n");
        break;
      case "commit":
        try {
          finish();
        } catch (error) {
          if (error instanceof GitError) die(`commit: ${error.message}`);
          throw error;
        }
        state = "closed";
        cli.out("commit: ok\n");
        break;
      case "abort":
        transaction?.abort();
        state = "closed";
        cli.out("abort: ok\n");
        break;
    }
    cli.flush();
  };
  at = readCommands(words, at, run, lines);
  if (state === "open") finish();
  else if (state !== "closed") transaction?.abort();
  return 0;
}

function readCommands(
  words: string[] | undefined,
  at: number,
  run: (command: string, parts: ByteString[]) => void,
  lines: Iterable<string>,
) {
  const arity: Record<string, number> = {
    update: 3,
    create: 2,
    delete: 2,
    verify: 2,
    option: 1,
    start: 0,
    prepare: 0,
    commit: 0,
    abort: 0,
  };
  if (words !== undefined) {
    while (at < words.length) {
      const line = words[at++]!;
      const space = line.indexOf(" ");
      const command = space < 0 ? line : line.slice(0, space);
      if (line === "") die("The input has an empty line where a command belongs");
      if (/^\s/.test(line)) die(`A command may not be indented: '${line}'`);
      if (!(command in arity)) die(`There is no command '${line}'`);
      const parts = space < 0 ? [] : [line.slice(space + 1)];
      while (parts.length < arity[command]! && parts.length > 0 && parts[0] !== "") {
        if (at >= words.length) {
          die(
            "The input ends before the " +
              `${
                parts.length === 1 && (command === "update" || command === "create")
                  ? "newvalue"
                  : "oldvalue"
              } ` +
              `of '${command} ${parts[0]}'`,
          );
        }
        parts.push(words[at++]!);
      }
      run(command, parts);
    }
  } else {
    for (const line of lines) {
      if (line === "") die("The input has an empty line where a command belongs");
      if (/^\s/.test(line)) die(`A command may not be indented: '${line}'`);
      const space = line.indexOf(" ");
      const command = space < 0 ? line : line.slice(0, space);
      if (!(command in arity)) die(`There is no command '${line}'`);
      run(command, space < 0 ? [] : splitQuoted(line.slice(space + 1)));
    }
  }
  return at;
}

function splitQuoted(text: string) {
  const out: ByteString[] = [];
  let i = 0;
  while (i < text.length) {
    if (text[i] === '"') {
      const closed = /^"(?:[^"\\]|\\(?:[abtnvfr"\\]|[0-3][0-7]{2}))*"/.test(text.slice(i));
      const parsed = closed ? unquotePath(text.slice(i)) : undefined;
      if (parsed === undefined) die(`An argument has malformed quotes: ${text.slice(i)}`);
      out.push(parsed.path);
      i += parsed.end;
      if (i < text.length && text[i] !== " ") {
        die(`A space must follow the closing quote: ${text}`);
      }
      i++;
    } else {
      const end = text.indexOf(" ", i);
      out.push(end < 0 ? text.slice(i) : text.slice(i, end));
      i = end < 0 ? text.length : end + 1;
      if (end >= 0 && i === text.length) out.push("");
    }
  }
  return out;
}
