/** Reads a script as psql does, line by line: SQL with variables, and commands that begin with a backslash. */
import { commentEnd, Nesting, quote, quoteText, tokenPattern } from "../../../orm/internal.ts";
import type { Input } from "../_io.ts";
import { encode } from "../_text.ts";
import { Failure } from "../errors.ts";

/** `:name`, `:'name'`, `:"name"` and `:{?name}`. */
const VARIABLE = /:(?:(['"]?)([\p{L}\p{N}_]+)\1|\{\?([\p{L}\p{N}_]+)\})/uy;
/** One part of an argument: text in one of three kinds of quotes, or a plain character. */
const ARGUMENT_PART = /'(?:[^'\\\n]|\\.|'')*'|"[^"\n]*"|`[^`\n]*`|[^\s\\]/y;
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", t: "\t", b: "\b", r: "\r", f: "\f" };
/** How many variables of one line may be read as SQL, since one may contain itself. */
const MAX_RESCANS = 100;
const DATA_CHUNK_LENGTH = 65_536;

export interface Statement {
  readonly sql: string;
  /** The line of the script for each of its own lines, since empty ones are dropped. */
  readonly lines: readonly number[];
}

/** A statement that is complete, or the name of a backslash command. */
export type Step = Statement | { readonly command: string };

/** The lines of a file or of standard input. */
export class Lines {
  /** The number of the line that was read last. */
  number = 0;
  readonly #input: Input;
  #held: string[] = [];

  constructor(input: Input) {
    this.#input = input;
  }

  /** Returns a line with its end, which the last one may lack. */
  async next(): Promise<string | undefined> {
    if (this.#held.length === 0) {
      this.#held = (await this.#input.readLines())?.match(/[^\n]*\n|[^\n]+/g)?.reverse() ?? [];
    }
    if (this.#held.length > 0) this.number++;
    return this.#held.pop();
  }

  /** Yields the data of a COPY, which ends at the line `\.`. */
  async *data(): AsyncGenerator<Uint8Array> {
    let chunk = "";
    for (let line; (line = await this.next()) !== undefined && !/^\\\.\r?\n?$/.test(line);) {
      chunk += line;
      if (chunk.length < DATA_CHUNK_LENGTH) continue;
      yield encode(chunk);
      chunk = "";
    }
    yield encode(chunk);
  }
}

function unescape(quoted: string): string {
  return quoted.slice(1, -1).replace(
    /''|\\(?:x([\da-f]{1,2})|([0-7]{1,3})|(.))/gi,
    (_, hex?: string, octal?: string, other = "'") =>
      hex ?? octal
        ? String.fromCharCode(parseInt(hex ?? octal!, hex ? 16 : 8))
        : ESCAPES[other] ?? other,
  );
}

/** The parts of psql that the lexer needs. */
export interface LexerHost {
  /** They are looked up when they are reached, so they may change between steps. */
  readonly variables: ReadonlyMap<string, string>;
  /** Returns the output of what stands in backquotes. */
  capture(command: string): Promise<string>;
  /** Is called before a line is read. `mark` is the character for the prompt, such as `=` or `'`. */
  prompt(mark: string): Promise<void>;
  echo(line: string): Promise<void>;
}

export class PsqlLexer {
  /** Whether statements are dropped, as in the branch of an `\if` that is not taken. */
  isSkipping = false;
  readonly #lines: Lines;
  readonly #host: LexerHost;
  readonly #tokens = tokenPattern("postgres");
  /** The current line, or several if a token spans them. Each ends with a line break. */
  #text = "";
  #at = 0;
  #rescans = 0;
  /** The statement so far, which a command does not end. */
  #pending = { sql: "", lines: [] as number[], nesting: new Nesting(true) };
  /** The white space since the last token. */
  #gap = "";

  constructor(lines: Lines, host: LexerHost) {
    this.#lines = lines;
    this.#host = host;
  }

  /** Returns nothing at the end. The last statement needs no semicolon. */
  async next(): Promise<Step | undefined> {
    for (;;) {
      this.#tokens.lastIndex = this.#at;
      const match = this.#tokens.exec(this.#text);
      if (match === null) {
        if (await this.#nextLine()) continue;
        return this.#pending.sql === "" ? undefined : this.takeStatement();
      }

      const { 0: written, index } = match;
      const end = written === "/*" ? commentEnd(this.#text, index + 2) : index + written.length;
      const isOpen = end < 0 || end === this.#text.length;
      if (isOpen && await this.#extend(/['"$*]/.exec(written)![0])) continue;
      this.#gap += this.#text.slice(this.#at, index);
      this.#at = index;
      if (this.#read(/\\(?![;:])/y)) return { command: this.#read(/[^\s\\]*/y)! };

      const token = this.#token(isOpen ? this.#text.length : end);
      if (this.#add(token, written === "\\")) return this.takeStatement();
    }
  }

  /** Returns the statement so far, and begins the next. */
  takeStatement(): Statement {
    const { sql, lines } = this.#pending;
    this.#pending = { sql: "", lines: [], nesting: new Nesting(true) };
    return { sql, lines };
  }

  takeLine(): string {
    return this.#read(/[^\n]*/y)!.trim();
  }

  /** Returns the arguments of a command. */
  async takeArguments(): Promise<string[]> {
    const args: string[] = [];
    for (;;) {
      this.#read(/[^\S\n]*/y);
      const from = this.#at;
      let argument = "";
      for (let part; (part = await this.#argumentPart()) !== undefined;) argument += part;
      if (this.#at === from) break;
      args.push(argument);
    }
    // SQL may follow two backslashes.
    this.#read(/\\\\/y);
    return args;
  }

  async #readLine(mark: string): Promise<string | undefined> {
    await this.#host.prompt(mark);
    let line = await this.#lines.next();
    if (line === undefined) return undefined;
    // floor-ignore: psql skips the mark of a stream, whose encoding its session names
    if (this.#lines.number === 1) line = line.replace(/^\ufeff/, "");
    if (!line.endsWith("\n")) line += "\n";
    if (line !== "\n" || !"=-".includes(mark)) await this.#host.echo(line);
    return line;
  }

  async #nextLine(): Promise<boolean> {
    this.#gap += this.#text.slice(this.#at);
    do this.#text = await this.#readLine(this.#pending.sql === "" ? "=" : "-") ?? ""; while (
      this.#text === "\n"
    );
    this.#at = 0;
    this.#rescans = 0;
    return this.#text !== "";
  }

  /** Adds lines up to one that has the character which may close a token. Returns whether there is one. */
  async #extend(closer: string): Promise<boolean> {
    for (let line; (line = await this.#readLine(closer)) !== undefined;) {
      this.#text += line;
      if (line.includes(closer)) return true;
    }
    return false;
  }

  /** Takes the text up to `end`, or what stands in its place: a variable's value, or a whole cast. */
  #token(end: number): string {
    const start = this.#at;
    const escaped = this.#read(/\\[;:]/y);
    if (escaped !== undefined) return escaped[1]!;
    if (this.#text[start] !== ":") {
      this.#at = end;
      return this.#text.slice(start, end).replace(/\n$/, "");
    }

    const isBare = !/['"]/.test(this.#text[start + 1]!);
    const value = this.#readVariable();
    if (value === undefined) return this.#read(/::?/y)!;
    if (!isBare || !/[;\\()]/.test(value) || ++this.#rescans > MAX_RESCANS) return value;
    this.#text = value + this.#text.slice(this.#at);
    this.#at = 0;
    return "";
  }

  /** Adds a token to the statement, and returns whether that is complete. */
  #add(token: string, isEscaped: boolean): boolean {
    const pending = this.#pending;
    const isComment = /^(?:--|\/\*)/.test(token);
    const text = pending.sql === "" ? token : this.#gap + token;
    this.#gap = "";
    if (this.isSkipping || text === "" || pending.sql === "" && token.startsWith("--")) {
      return false;
    }

    const added = text.split("\n").length - (pending.sql === "" ? 0 : 1);
    if (added > 0) {
      const linesAhead = this.#text.slice(this.#at, -1).split("\n").length - 1;
      const last = this.#lines.number - linesAhead;
      for (let back = added - 1; back >= 0; back--) pending.lines.push(last - back);
    }
    pending.sql += text;
    return !isComment && !isEscaped && pending.nesting.take(token.slice(0, 16).toUpperCase());
  }

  async #argumentPart(): Promise<string | undefined> {
    const value = this.#readVariable();
    if (value !== undefined) return value;
    const part = this.#read(ARGUMENT_PART);
    if (part === "'" || part === '"' || part === "`") {
      throw new Failure("unterminated quoted string");
    }
    if (part?.[0] === "`") {
      return this.isSkipping ? "" : await this.#host.capture(this.#expand(part.slice(1, -1)));
    }
    return part?.[0] === "'" ? unescape(part) : part;
  }

  /** Puts variables into a command for the shell, where `:'name'` has the shell's quotes. */
  #expand(command: string): string {
    return command.replace(new RegExp(VARIABLE, "gu"), (written, mark, name) => {
      const value = mark === '"' ? undefined : this.#host.variables.get(name);
      if (value === undefined) return written;
      return mark === "'" ? `'${value.replaceAll("'", `'"'"'`)}'` : value;
    });
  }

  /** A variable that is not set stays as it is written. */
  #readVariable(): string | undefined {
    const { variables } = this.#host;
    VARIABLE.lastIndex = this.#at;
    const [written, mark, name, tested] = VARIABLE.exec(this.#text) ?? [];
    if (written === undefined) return undefined;
    const value = tested === undefined
      ? variables.get(name!)
      : String(variables.has(tested)).toUpperCase();
    if (value === undefined) return undefined;
    this.#at += written.length;
    return mark === "'" ? quoteText(value) : mark === '"' ? quote(value) : value;
  }

  #read(sticky: RegExp): string | undefined {
    sticky.lastIndex = this.#at;
    const text = sticky.exec(this.#text)?.[0];
    this.#at += text?.length ?? 0;
    return text;
  }
}
