/** Turns words into arguments: braces, parameters, commands, arithmetic, field splitting and file names. */
import type { Files } from "../_files.ts";
import { compile, escapePattern, globSource, matchesGlob } from "../_patterns.ts";
import { Failure } from "../errors.ts";
import { calculate } from "./arithmetic.ts";
import { DEFAULT_IFS, type Scope } from "./scope.ts";
import {
  type Assignment,
  bareTextOf,
  type Command,
  type Parameter,
  type Part,
  textPart,
  type Word,
} from "./syntax.ts";

const MAX_WORDS = 100_000;
const BRACES = /\{(?:(?<from>-?\d+)\.\.(?<to>-?\d+)|(?<choices>[^{},]*,[^{}]*))\}/;
const WILDCARD = /^(?:[^\\]|\\.)*?(?:[*?]|\[.+\])/s;

/** Text of a word, or with `null` the boundary between two elements of `"$@"`. */
type Piece = { readonly text: string; readonly kind: "quoted" | "written" | "expanded" } | null;

/** The shell sorts names in the images' locale. */
export function compareNames(a: string, b: string): number {
  return a.localeCompare(b, "en");
}

function expandBraces(word: Word): Word[] {
  const done: Word[] = [];
  for (const open = [word]; open.length > 0;) {
    const next = open.pop()!;
    const at = next.findIndex((part) => BRACES.test(bareTextOf([part]) ?? ""));
    if (at < 0) {
      done.push(next);
      continue;
    }
    const text = bareTextOf([next[at]!])!;
    const { from, to, choices } = BRACES.exec(text)!.groups!;
    const distance = choices === undefined ? Number(to) - Number(from) : 0;
    if (Math.abs(distance) + open.length + done.length > MAX_WORDS) {
      throw new Failure("brace expansion: too many words");
    }
    const width = from?.startsWith("0") ? from.length : 0;
    const values = choices?.split(",") ??
      Array.from(
        { length: Math.abs(distance) + 1 },
        (_, step) => String(Number(from) + step * Math.sign(distance)).padStart(width, "0"),
      );
    for (const value of values.reverse()) {
      open.push(next.with(at, textPart(text.replace(BRACES, () => value), false)));
    }
  }
  return done;
}

/** Returns the pattern of what separates fields. Its group is set if that is more than white space. */
export function separatorOf(scope: Scope): RegExp {
  const characters = [...scope.get("IFS") ?? DEFAULT_IFS];
  const classOf = (isBlank: boolean) => {
    const members = characters.filter((character) => DEFAULT_IFS.includes(character) === isBlank);
    return `[${RegExp.escape(members.join(""))}]`;
  };
  return new RegExp(`${classOf(true)}*(${classOf(false)})${classOf(true)}*|${classOf(true)}+`);
}

function splitFields(pieces: readonly Piece[], scope: Scope): NonNullable<Piece>[][] {
  const fields: NonNullable<Piece>[][] = [];
  let field: NonNullable<Piece>[] = [];
  const endField = (keepsEmpty: boolean) => {
    if (keepsEmpty || field.length > 0) fields.push(field);
    field = [];
  };
  for (const piece of pieces) {
    if (piece === null) endField(false);
    else if (piece.kind !== "expanded") field.push(piece);
    else {
      // The separators are at the odd places.
      for (const [at, text] of piece.text.split(separatorOf(scope)).entries()) {
        if (at % 2 === 1) endField(text !== undefined);
        else if (text !== "") field.push({ text, kind: "expanded" });
      }
    }
  }
  endField(false);
  return fields;
}

function textOf(pieces: readonly Piece[]): string {
  return pieces.map((piece) => piece?.text ?? " ").join("");
}

function patternOf(pieces: readonly Piece[]): string {
  return pieces.map((piece) =>
    piece?.kind === "quoted" ? escapePattern(piece.text) : textOf([piece])
  )
    .join("");
}

function findFiles(pattern: string, files: Files): string[] {
  let paths = [""];
  for (const [at, name] of pattern.split("/").entries()) {
    const folders = at === 0 ? paths : paths.map((path) => `${path}/`);
    paths = folders.flatMap((folder) => {
      if (!WILDCARD.test(name)) return [folder + name.replace(/\\(.)/gs, "$1")];
      return files.list(folder || ".")
        .filter((entry) => (entry[0] !== "." || name[0] === ".") && matchesGlob(name, entry))
        .map((entry) => folder + entry);
    });
  }
  return paths.filter((path) => files.stat(path.replace(/\/$/, "")))
    .filter((path) => !path.endsWith("/") || files.stat(path)?.isDirectory);
}

/** `${name#pattern}` and its relatives. */
function trim(value: string, operator: string, pattern: string): string {
  const whole = compile(`^${globSource(pattern)}$`);
  for (let step = 0; step <= value.length; step++) {
    const length = operator.length === 1 ? step : value.length - step;
    const cut = operator[0] === "#" ? length : value.length - length;
    const [head, tail] = [value.slice(0, cut), value.slice(cut)];
    if (whole.test(operator[0] === "#" ? head : tail)) return operator[0] === "#" ? tail : head;
  }
  return value;
}

function replace(value: string, operator: string, pattern: string, replacement: string): string {
  const source = (operator === "/#" ? "^" : "") + globSource(pattern) +
    (operator === "/%" ? "$" : "");
  if (source === "") return value;
  return value.replace(compile(source, operator === "//" ? "g" : ""), () => replacement);
}

function changeCase(value: string, operator: string): string {
  const end = operator.length === 1 ? 1 : value.length;
  const head = value.slice(0, end);
  return (operator[0] === "^" ? head.toUpperCase() : head.toLowerCase()) + value.slice(end);
}

/** Every method throws {@linkcode Failure} for an error that ends the shell. */
export class Expander {
  readonly #scope: Scope;
  readonly #capture: (command: Command) => Promise<string>;

  /** @param capture Returns what a command prints. */
  constructor(scope: Scope, capture: (command: Command) => Promise<string>) {
    this.#scope = scope;
    this.#capture = capture;
  }

  async fields(words: readonly Word[]): Promise<string[]> {
    const { files, options } = this.#scope;
    const fields: string[][] = [];
    for (const word of words.flatMap(expandBraces)) {
      for (const field of splitFields(await this.#pieces(word), this.#scope)) {
        const pattern = patternOf(field);
        const isPattern = !options.has("noglob") && WILDCARD.test(pattern);
        const found = isPattern ? findFiles(pattern, files).sort(compareNames) : [];
        const isReplaced = found.length > 0 || isPattern && options.has("nullglob");
        fields.push(isReplaced ? found : [textOf(field)]);
      }
    }
    return fields.flat();
  }

  async text(word: Word): Promise<string> {
    return textOf(await this.#pieces(word));
  }

  /** Returns the text with a backslash before each special character that was quoted. */
  async pattern(word: Word): Promise<string> {
    return patternOf(await this.#pieces(word));
  }

  async number(word: Word): Promise<bigint> {
    return calculate(await this.text(word), this.#scope);
  }

  /** Expands an assignment, and returns the function that makes it. */
  async assignment({ name, index, isAppending, value, elements }: Assignment): Promise<() => void> {
    const scope = this.#scope;
    if (elements === undefined) {
      const key = await this.#key(name, index);
      const text = (isAppending ? scope.get(name, key) ?? "" : "") + await this.text(value);
      return () => scope.set(name, text, key);
    }

    const values = new Map(isAppending ? scope.entries(name) : []);
    let next = Number([...values.keys()].at(-1) ?? -1) + 1;
    for (const { key, value } of elements) {
      if (key !== undefined) values.set(await this.text(key), await this.text(value));
      else for (const field of await this.fields([value])) values.set(String(next++), field);
    }
    return () => scope.change(name, { values });
  }

  async #key(name: string, index: Word | undefined): Promise<string> {
    if (index === undefined) return "0";
    if (this.#scope.isAssociative(name)) return await this.text(index);
    const at = Number(await this.number(index));
    return at < 0 ? this.#scope.entries(name).at(at)?.[0] ?? "" : String(at);
  }

  async #pieces(word: Word): Promise<Piece[]> {
    const pieces: Piece[][] = [];
    for (const part of word) pieces.push(await this.#expand(part));
    return pieces.flat();
  }

  async #expand(part: Part): Promise<Piece[]> {
    const kind = part.isQuoted ? "quoted" : "expanded";
    switch (part.kind) {
      case "text":
        return [{ text: part.text, kind: part.isQuoted ? "quoted" : "written" }];
      case "substitution":
        return [{ text: (await this.#capture(part.body)).replace(/(?<!\n)\n+$/, ""), kind }];
      case "expression":
        return [{ text: String(await this.number(part.expression)), kind }];
      case "parameter":
        return await this.#parameter(part, kind);
    }
  }

  async #parameter(parameter: Parameter, kind: "quoted" | "expanded"): Promise<Piece[]> {
    const { name, prefix, operator = "", operands: [operand = []] } = parameter;
    const selector = /^[@*]$/.exec(bareTextOf(parameter.index ?? []) || name)?.[0];
    let values = await this.#values(parameter, selector !== undefined);

    const isMissing = operator[0] === ":" ? values.join("") === "" : values.length === 0;
    const test = /[-=+?]$/.exec(operator)?.[0];
    if (test === "+" && isMissing) return [{ text: "", kind }];
    if (test === "+" || test === "-" && isMissing) {
      const pieces = (await this.#pieces(operand))
        .map((piece): Piece => piece?.kind === "written" ? { text: piece.text, kind } : piece);
      return [{ text: "", kind }, ...pieces];
    }
    if (test === "?" && isMissing) {
      throw new Failure(`${name}: ${await this.text(operand) || "parameter null or not set"}`);
    }
    if (test === "=" && isMissing) {
      values = [await this.text(operand)];
      this.#scope.set(name, values[0]!);
    }
    if (values.length === 0 && selector === undefined) {
      if (this.#scope.options.has("nounset")) throw new Failure(`${name}: unbound variable`);
      values = [""];
    }

    if (prefix === "#") values = [String(selector ? values.length : [...values[0]!].length)];
    else if (operator !== "" && !test) values = await this.#edit(values, parameter, !!selector);
    if (selector === "*" && kind === "quoted") {
      return [{ text: values.join((this.#scope.get("IFS") ?? " ").slice(0, 1)), kind }];
    }
    return values.flatMap((text): Piece[] => [null, { text, kind }]).slice(1);
  }

  async #values({ name, prefix, index }: Parameter, isList: boolean): Promise<readonly string[]> {
    const scope = this.#scope;
    if (isList && index === undefined) return scope.positional;
    if (isList) return scope.entries(name).map(([key, value]) => prefix === "!" ? key : value);
    const direct = scope.get(name, await this.#key(name, index));
    const value = prefix === "!" ? scope.get(direct ?? "") : direct;
    return value === undefined ? [] : [value];
  }

  async #edit(
    values: readonly string[],
    { name, operator = "", operands: [first = [], second] }: Parameter,
    isList: boolean,
  ): Promise<readonly string[]> {
    if (operator === ":") {
      const start = Number(await this.number(first));
      const length = second && Number(await this.number(second));
      if (!isList) return [[...values[0]!].slice(start).slice(0, length).join("")];
      const all = /^[@*]$/.test(name) ? [this.#scope.name, ...values] : values;
      return all.slice(start).slice(0, length);
    }

    const pattern = await this.pattern(first);
    const replacement = await this.text(second ?? []);
    return values.map((value) => {
      if (operator[0] === "/") return replace(value, operator, pattern, replacement);
      return /[#%]/.test(operator) ? trim(value, operator, pattern) : changeCase(value, operator);
    });
  }
}
