/**
 * As much of a POSIX shell and its file tools as the recorded cases need, inside this process. It
 * also runs their hooks, editors and filters, for which the real Git starts the real shell.
 *
 * There are quotes, `$NAME`, `"$@"`, `$(…)`, assignments, `;`, `&&`, `||`, `|`, `<`, `>`, `>>`, `>&2`,
 * `2>&1` and `\` at the end of a line. Definitions of functions are skipped. Expansions are never split
 * into words, and `sed` and `grep` take JavaScript's expressions.
 *
 * @module
 */
import {
  type ByteString,
  decodeText,
  encodeText,
  fromByteString,
  toByteString,
} from "../_bytes.ts";
import type { Process } from "../_process.ts";
import type { Outcome } from "../verbs/nested.ts";

/** A run of `git`, which the shell leaves to its caller. */
export interface GitCall {
  args: ByteString[];
  cwd: string;
  env: Record<string, string>;
  input: ByteString;
}

type Run<T> = Generator<GitCall, T, Outcome>;

interface Streams {
  input: ByteString;
  out(text: ByteString): void;
  err(text: ByteString): void;
}

const TOKEN =
  /#.*|\\\n|^\w+\(\) \{(?:\n(?:.*\n)*?|.*)\}$|&&|\|\||2>&1|>&2|2>|>>|[;|<>\n]|(?:\$\([^)]*\)|'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s;|&<>'"\\])+/gm;
const PIECE = /'([^']*)'|"((?:\\.|[^"\\])*)"|((?:\$\([^)]*\)|\\.|[^'"\\])+)/gs;
const EXPANSION = /\\([$"'\\`!; ])|\$\(([^)]*)\)|\$([?*@#\d]|\w+)|\$\{(\w+)\}/g;
/** Programs, and the tools that change files without writing to them. */
const WRITER = /\/|^(chmod|ln|mkdir|mv|rm)$/;
const ESCAPES: Record<string, string> = { n: "\n", t: "\t", r: "\r", f: "\f", "\\": "\\" };

/** Each write gets a later time in the past, so that no stat data in an index is racy or the same. */
let writeTime = 1_000_000_000;

function unescape(text: string): string {
  return text.replace(
    /\\(?:([0-7]{1,3})|(.))/g,
    (all, octal, letter) =>
      octal ? String.fromCharCode(parseInt(octal, 8)) : ESCAPES[letter] ?? all,
  );
}

function linesOf(text: string): string[] {
  return text === "" ? [] : text.replace(/\n$/, "").split("\n");
}

function joined(lines: readonly unknown[]): string {
  return lines.map((line) => `${line}\n`).join("");
}

/** Applies `s`, `d` and `a` commands, each with an optional address or range of line numbers. */
function sed(script: string, text: string): string {
  const command = /^(?:(\d+)(?:,(\d+))?|\/(.*?)\/)?(?:s\/(.*?)\/(.*?)\/(g?)|(d)|a (.*))$/;
  const commands = script.split(";").map((one) => command.exec(one)!);
  return joined(
    linesOf(text).flatMap((line, index) => {
      const added: string[] = [];
      for (const [, first, last = first, pattern, from, to, flags, remove, add] of commands) {
        if (first !== undefined && (index + 1 < +first || index + 1 > +last!)) continue;
        if (pattern !== undefined && !new RegExp(pattern).test(line)) continue;
        if (remove) return added;
        if (add !== undefined) added.push(unescape(add));
        else line = line.replace(new RegExp(from!, flags), unescape(to!).replaceAll("&", "$$&"));
      }
      return [line, ...added];
    }),
  );
}

/** A shell: its directory, variables and arguments. */
export class Shell {
  cwd: string;
  env: Record<string, string>;
  /** Whether a redirection, a tool or a program may have changed a file. */
  hasWritten = false;
  #args: ByteString[];
  #code = 0;
  #exited = false;

  /** `args` starts with `$0`. */
  constructor(cwd: string, env: Record<string, string>, args: ByteString[] = ["sh"]) {
    this.cwd = cwd;
    this.env = { ...env };
    this.#args = args;
  }

  /** Runs a script and returns its exit code. */
  *run(script: ByteString, streams: Streams): Run<number> {
    let pipeline: string[][] = [[]];
    let operator = ";";
    for (const token of [...script.match(TOKEN) ?? [], ";"]) {
      if (/^#|^\\\n|^\w+\(\) /.test(token)) continue;
      if (token === "|") pipeline.push([]);
      else if (![";", "\n", "&&", "||"].includes(token)) pipeline.at(-1)!.push(token);
      else {
        const skipped = operator === (this.#code === 0 ? "||" : "&&") || this.#exited;
        if (!skipped && pipeline[0]!.length > 0) yield* this.#pipe(pipeline, streams);
        pipeline = [[]];
        operator = token;
      }
    }
    return this.#code;
  }

  *#pipe(pipeline: string[][], streams: Streams): Run<void> {
    let { input } = streams;
    for (const tokens of pipeline) {
      let piped = "";
      const out = tokens === pipeline.at(-1) ? streams.out : (text: string) => piped += text;
      this.#code = yield* this.#command([...tokens], { input, out, err: streams.err });
      input = piped;
    }
  }

  *#command(tokens: string[], streams: Streams): Run<number> {
    const words: string[] = [];
    const assigned: Record<string, string> = {};
    for (let token = tokens.shift(); token !== undefined; token = tokens.shift()) {
      if (token === ">&2") streams.out = streams.err;
      else if (token === "2>&1") streams.err = streams.out;
      else if (/^(<|2>|>>?)$/.test(token)) {
        const name = yield* this.#expand(tokens.shift()!, streams);
        if (token === "<") streams.input = this.#read(name);
        else {
          this.#write(name, "", token === ">>");
          streams[token === "2>" ? "err" : "out"] = (text) => this.#write(name, text, true);
        }
      } else if (token === '"$@"') words.push(...this.#args.slice(1));
      else if (words.length === 0 && /^\w+=/.test(token)) {
        const [name, value] = token.split(/=(.*)/s);
        assigned[name!] = decodeText(yield* this.#expand(value!, streams));
      } else words.push(yield* this.#expand(token, streams));
    }
    if (words[0] === "exec") words.shift();
    const [name, ...args] = words;
    if (name === undefined) {
      Object.assign(this.env, assigned);
      return 0;
    }
    const env = { ...this.env, ...assigned };
    if (name === "git") {
      const { code, out, err } = yield { args, cwd: this.cwd, env, input: streams.input };
      streams.err(err);
      streams.out(out);
      return code;
    }
    this.hasWritten ||= WRITER.test(name);
    if (name === "/bin/sh") {
      return yield* new Shell(this.cwd, env, args.slice(2)).run(args[1]!, streams);
    }
    if (name.includes("/")) {
      return yield* new Shell(this.cwd, env, words).run(this.#read(name), streams);
    }
    const result = this.#tool(name, args, streams.input);
    if (typeof result === "string") streams.out(result);
    return typeof result === "number" ? result : Number(result === false);
  }

  *#expand(word: string, streams: Streams): Run<string> {
    let result = "";
    for (const [, literal, quoted, bare] of word.matchAll(PIECE)) {
      const text = literal ?? quoted ?? bare!;
      let at = 0;
      for (const match of literal === undefined ? text.matchAll(EXPANSION) : []) {
        const [all, escaped, script] = match;
        const name = match[3] ?? match[4];
        let value = escaped ?? (name === undefined ? "" : this.#variable(name));
        if (script !== undefined) {
          yield* this.run(script, { ...streams, out: (more) => value += more });
          value = value.replace(/\n+$/, "");
        }
        result += text.slice(at, match.index) + value;
        at = match.index + all.length;
      }
      result += text.slice(at);
    }
    return result;
  }

  #variable(name: string): ByteString {
    if (name === "?") return `${this.#code}`;
    if (name === "#") return `${this.#args.length - 1}`;
    if (name === "*" || name === "@") return this.#args.slice(1).join(" ");
    if (/^\d$/.test(name)) return this.#args[+name] ?? "";
    return encodeText(name === "PWD" ? this.cwd : this.env[name] ?? "");
  }

  #path(name: ByteString): string {
    return name.startsWith("/") ? decodeText(name) : `${this.cwd}/${decodeText(name)}`;
  }

  #stat(name: ByteString): Deno.FileInfo | undefined {
    try {
      return Deno.lstatSync(this.#path(name));
    } catch {
      return undefined;
    }
  }

  #read(name: ByteString): ByteString {
    const absent = name === "/dev/null" || this.#stat(name) === undefined;
    return absent ? "" : toByteString(Deno.readFileSync(this.#path(name)));
  }

  /** Unlike a real shell, this makes the folders above the file. */
  #write(name: ByteString, text: ByteString, append = false): void {
    if (name === "/dev/null") return;
    this.hasWritten = true;
    const path = this.#path(name);
    if (name.includes("/")) Deno.mkdirSync(path.replace(/\/[^/]*$/, ""), { recursive: true });
    Deno.writeFileSync(path, fromByteString(text), { append });
    Deno.utimeSync(path, writeTime, ++writeTime);
  }

  /** Returns the output of a tool, or its exit code, or whether it succeeded. */
  #tool(name: string, args: ByteString[], input: ByteString): string | number | boolean | void {
    const operands = args.filter((word) => !word.startsWith("-"));
    const [first = "", second = ""] = operands;
    const content = (names: string[]) =>
      names.length === 0 ? input : names.map((one) => this.#read(one)).join("");
    switch (name) {
      case ":":
      case "true":
      case "trap":
      case "kill":
        return true;
      case "false":
        return false;
      case "exit":
        this.#exited = true;
        return Number(first);
      case "shift":
        return void this.#args.splice(1, 1);
      case "cd":
        return void (this.cwd = Deno.realPathSync(this.#path(first)));
      case "export":
        for (const [variable, value] of args.map((word) => word.split(/=(.*)/s))) {
          if (value !== undefined) this.env[variable!] = decodeText(value);
        }
        return;
      case "unset":
        return args.forEach((one) => delete this.env[one]);
      case "test":
        if (args.length === 3) return (args[0] === args[2]) === (args[1] === "=");
        return this.#stat(first) !== undefined;
      case "echo":
        return `${args.join(" ")}\n`;
      case "printf": {
        if (args[0] === "--") args.shift();
        const values = args.slice(1);
        let text = "";
        do text += unescape(args[0]!).replaceAll("%s", () => values.shift() ?? ""); while (
          values.length > 0 && args[0]!.includes("%s")
        );
        return text;
      }
      case "seq": {
        const format = args[0] === "-f" ? operands.shift()! : "%g";
        const [from = 1, to = from] = operands.map(Number);
        const line = (_: unknown, index: number) => format.replaceAll("%g", `${from + index}`);
        return joined(Array.from({ length: to - from + 1 }, line));
      }
      case "cat":
        return args[0] === "-" ? input + content(operands) : content(operands);
      case "head":
        return joined(linesOf(content(operands)).slice(0, -Number(args[0])));
      case "sort":
        return joined(linesOf(content(operands)).sort());
      case "tr":
        return first === "a-z" ? input.toUpperCase() : input.toLowerCase();
      case "grep": {
        const pattern = new RegExp(first);
        const found = linesOf(content(operands.slice(1)))
          .filter((line) => pattern.test(line) !== args.includes("-v"));
        return found.length > 0 && (args.includes("-q") || joined(found));
      }
      case "sed":
        if (args[0] !== "-i") return sed(first, content(operands.slice(1)));
        return operands.slice(1).forEach((one) => this.#write(one, sed(first, this.#read(one))));
      case "touch":
        return operands.forEach((one) => this.#write(one, "", true));
      case "cp":
        return this.#write(second, this.#read(first));
      case "mv":
        return Deno.renameSync(this.#path(first), this.#path(second));
      case "ln":
        return Deno.symlinkSync(first, this.#path(second));
      case "chmod":
        return Deno.chmodSync(this.#path(args[1]!), args[0] === "+x" ? 0o755 : 0o644);
      case "mkdir":
        return operands.forEach((one) => Deno.mkdirSync(this.#path(one), { recursive: true }));
      case "rm":
        return operands.filter((one) => this.#stat(one))
          .forEach((one) => Deno.removeSync(this.#path(one), { recursive: true }));
      case "script":
        // Not in POSIX: writes a program, with a line for each further argument.
        this.#write(first, joined(["#!/bin/sh", ...args.slice(1)]));
        return Deno.chmodSync(this.#path(first), 0o755);
      default:
        throw new Error(`The tests' shell has no tool '${name}'`);
    }
  }
}

/** Runs a child of our Git in a {@linkcode Shell}. The child cannot run `git` in turn. */
export const executeInShell: Process["execute"] = (_program, { args = [], cwd, env = {} }) => {
  const [, script, ...rest] = args.map(encodeText);
  const text = { out: "", err: "" };
  const { done, value } = new Shell(String(cwd), env, rest).run(script!, {
    input: "",
    out: (more) => text.out += more,
    err: (more) => text.err += more,
  }).next();
  if (!done) throw new Error(`A child in the tests' shell cannot run 'git ${value.args[0]}'`);
  const [stdout, stderr] = [text.out, text.err].map((one) => new Uint8Array(fromByteString(one)));
  return { code: value, success: value === 0, stdout: stdout!, stderr: stderr! };
};
