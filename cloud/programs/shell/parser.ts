/** Parses the commands of a script. */
import { Unsupported } from "../errors.ts";
import {
  type Assignment,
  bareTextOf,
  type Branch,
  type Command,
  literalOf,
  type Redirect,
  textPart,
  type Word,
} from "./syntax.ts";
import { WordReader } from "./word_reader.ts";

const KEYWORD =
  /(?:if|then|elif|else|fi|while|until|for|in|do|done|case|esac|function|[{}!]|\[\[)(?![^ \t\n;&|<>()])/y;
const LIST_ENDS = ["then", "elif", "else", "fi", "do", "done", "esac", "}"];
const REDIRECT = /\d*(?:<<<|<<-?|<>|<&|>&|>>|>\||[<>])|&>>?/y;
const ASSIGNMENT = /[A-Za-z_]\w*(?=(?:\[[^\]\n]*\])?\+?=)/y;
const FUNCTION_NAME = /[\w.:-]+(?=[ \t]*\([ \t]*\))/y;
const DECLARING = ["export", "local", "declare", "typeset", "readonly"];
const NOTHING: Command = { kind: "list", commands: [] };

interface HereDocument {
  readonly redirect: Redirect;
  readonly delimiter: Word;
  readonly stripsTabs: boolean;
}

class Parser extends WordReader {
  /** Those whose text begins on the next line. */
  readonly #documents: HereDocument[] = [];
  #hasOpenDocument = false;

  script(isWhole: boolean): Command {
    const list = this.list();
    if (this.at < this.text.length) this.fail();
    this.#readDocuments();
    if (!isWhole && (this.#hasOpenDocument || this.text.endsWith("\\\n"))) this.fail();
    return list;
  }

  list(): Command {
    const commands: Command[] = [];
    for (this.#skipLines(); !this.#isAtListEnd(); this.#skipLines()) {
      const command = this.#chain();
      const separator = this.take(/;(?!;)|&/y) ?? this.peek(/\n/y);
      commands.push(separator === "&" ? { kind: "background", body: command } : command);
      if (separator === undefined) break;
    }
    return { kind: "list", commands };
  }

  protected readerOf(text: string, firstLine: number, depth: number): Parser {
    return new Parser(text, firstLine, depth);
  }

  #isAtListEnd(): boolean {
    return this.peek(/$|\)|;;/y) !== undefined || LIST_ENDS.includes(this.peek(KEYWORD) ?? "");
  }

  #skipBlanks(): void {
    this.take(/(?:[ \t]|\\\n)*(?:#[^\n]*)?/y);
  }

  #skipLines(): void {
    for (this.#skipBlanks(); this.take(/\n/y); this.#skipBlanks()) this.#readDocuments();
  }

  #takeKeyword(keyword: string): boolean {
    this.#skipBlanks();
    return this.peek(KEYWORD) === keyword && this.take(KEYWORD) !== undefined;
  }

  #listUntil(keyword: string): Command {
    const list = this.list();
    if (!this.#takeKeyword(keyword)) this.fail();
    return list;
  }

  #requiredWord(): Word {
    this.#skipBlanks();
    const word = this.word();
    this.#skipBlanks();
    return word.length > 0 ? word : this.fail();
  }

  #chain(): Command {
    const first = this.#pipeline();
    const rest: { operator: string; command: Command }[] = [];
    for (let operator; (operator = this.take(/&&|\|\|/y));) {
      this.#skipLines();
      rest.push({ operator, command: this.#pipeline() });
    }
    return rest.length === 0 ? first : { kind: "chain", first, rest };
  }

  #pipeline(): Command {
    const isNegated = this.#takeKeyword("!");
    const commands = [this.#command()];
    while (this.take(/\|(?!\|)/y)) {
      this.#skipLines();
      commands.push(this.#command());
    }
    const body: Command = commands.length === 1 ? commands[0]! : { kind: "pipeline", commands };
    return isNegated ? { kind: "not", body } : body;
  }

  #command(): Command {
    this.#skipBlanks();
    const body = this.nested(() => this.#compound());
    if (body === undefined) return this.#simple();

    const redirects: Redirect[] = [];
    for (this.#skipBlanks(); this.peek(REDIRECT);) redirects.push(this.#redirect());
    return redirects.length === 0 ? body : { kind: "redirected", body, redirects };
  }

  #compound(): Command | undefined {
    if (this.take(/\(\(/y)) return this.#arithmetic("))");
    if (this.take(/\(/y)) {
      const body = this.list();
      this.expect(")");
      return { kind: "subshell", body };
    }
    if (this.#takeKeyword("function") || this.peek(FUNCTION_NAME)) return this.#function();
    if (this.#takeKeyword("{")) return this.#listUntil("}");
    if (this.#takeKeyword("if")) return this.#if();
    if (this.#takeKeyword("for")) return this.#for();
    if (this.#takeKeyword("case")) return this.#case();
    if (this.#takeKeyword("[[")) return this.#conditional();

    const isUntil = this.#takeKeyword("until");
    if (!isUntil && !this.#takeKeyword("while")) {
      return this.peek(KEYWORD) ? this.fail() : undefined;
    }
    const test = this.#listUntil("do");
    const condition: Command = isUntil ? { kind: "not", body: test } : test;
    return { kind: "while", condition, body: this.#listUntil("done") };
  }

  #arithmetic(end: string): Command {
    const expression = this.expression();
    this.expect(end);
    // The parts of `for ((;;))` may be empty.
    return literalOf(expression)?.trim() === "" ? NOTHING : { kind: "arithmetic", expression };
  }

  #function(): Command {
    this.#skipBlanks();
    const name = this.take(/[\w.:-]+/y) ?? this.fail();
    this.take(/[ \t]*\([ \t]*\)/y);
    this.#skipLines();
    return { kind: "function", name, body: this.#command() };
  }

  #if(): Command {
    const branches: Branch[] = [];
    do branches.push({ condition: this.#listUntil("then"), body: this.list() }); while (
      this.#takeKeyword("elif")
    );
    const otherwise = this.#takeKeyword("else") ? this.list() : NOTHING;
    if (!this.#takeKeyword("fi")) this.fail();
    return { kind: "if", branches, otherwise };
  }

  #for(): Command {
    this.#skipBlanks();
    if (this.take(/\(\(/y)) {
      const start: Command = { kind: "not", body: this.#arithmetic(";") };
      const condition = this.#arithmetic(";");
      const step = this.#arithmetic("))");
      return {
        kind: "list",
        commands: [start, { kind: "while", condition, step, body: this.#body() }],
      };
    }

    const name = this.take(/[A-Za-z_]\w*/y) ?? this.fail();
    this.#skipLines();
    const words: Word[] | undefined = this.#takeKeyword("in") ? [] : undefined;
    this.#skipBlanks();
    while (words && !this.peek(/[;\n]/y)) words.push(this.#requiredWord());
    return { kind: "for", name, words, body: this.#body() };
  }

  #body(): Command {
    this.take(/[ \t]*;/y);
    this.#skipLines();
    return this.#takeKeyword("do") ? this.#listUntil("done") : this.fail();
  }

  #case(): Command {
    const subject = this.#requiredWord();
    this.#skipLines();
    if (!this.#takeKeyword("in")) this.fail();

    const items: { patterns: Word[]; body: Command }[] = [];
    for (this.#skipLines(); !this.#takeKeyword("esac"); this.#skipLines()) {
      this.take(/\(/y);
      const patterns = [this.#requiredWord()];
      while (this.take(/\|/y)) patterns.push(this.#requiredWord());
      this.expect(")");
      items.push({ patterns, body: this.list() });
      this.take(/;;/y);
    }
    return { kind: "case", subject, items };
  }

  #conditional(): Command {
    const words: Word[] = [];
    for (this.#skipLines(); !this.take(/\]\](?![^\s;&|)])/y); this.#skipLines()) {
      // Parentheses and bars are part of a regular expression.
      const isRegexp = bareTextOf(words.at(-1) ?? []) === "=~";
      const operator = isRegexp ? undefined : this.take(/&&|\|\||[()<>]/y);
      if (operator !== undefined) words.push([textPart(operator, false)]);
      else {words.push(
          isRegexp ? this.word(/(?<!\[\^?)\s(?![^\s[]*[^\s[\]]\]|\][*+])/y) : this.#requiredWord(),
        );}
    }
    return { kind: "conditional", words };
  }

  #simple(): Command {
    const { line } = this;
    const assignments: Assignment[] = [];
    const declarations: Assignment[] = [];
    const words: Word[] = [];
    const redirects: Redirect[] = [];
    for (;; this.#skipBlanks()) {
      if (this.peek(/[<>]\(/y)) throw new Unsupported("process substitution");
      if (this.peek(REDIRECT)) {
        redirects.push(this.#redirect());
      } else if (words.length === 0 && this.peek(ASSIGNMENT)) {
        assignments.push(this.#assignment());
      } else if (DECLARING.includes(literalOf(words[0] ?? []) ?? "") && this.peek(ASSIGNMENT)) {
        declarations.push(this.#assignment());
        words.push([textPart(declarations.at(-1)!.name, true)]);
      } else {
        const word = this.word();
        if (word.length === 0) break;
        words.push(word);
      }
    }
    if (assignments.length + words.length + redirects.length === 0) this.fail();
    return { kind: "simple", line, assignments, words, declarations, redirects };
  }

  #assignment(): Assignment {
    const name = this.take(ASSIGNMENT)!;
    const index = this.index();
    const isAppending = this.take(/\+?=/y) === "+=";
    if (!this.take(/\(/y)) return { name, index, isAppending, value: this.word() };

    const elements: { key: Word | undefined; value: Word }[] = [];
    for (this.#skipLines(); !this.take(/\)/y); this.#skipLines()) {
      const key = this.peek(/\[[^\]\n]*\]=/y) ? this.index() : undefined;
      if (key !== undefined) this.expect("=");
      elements.push({ key, value: key ? this.word() : this.#requiredWord() });
    }
    return { name, isAppending, value: [], elements };
  }

  #redirect(): Redirect {
    const written = this.take(REDIRECT)!;
    const operator = written.replace(/^\d+/, "");
    const descriptor = operator === written ? Number(operator[0] !== "<") : parseInt(written);
    if (operator === "<" && this.take(/[ \t]+<\(/y)) {
      const source = this.nested(() => this.list());
      this.expect(")");
      this.#skipBlanks();
      return { descriptor, operator, target: [], source };
    }
    if (this.peek(/[ \t]*[<>]\(/y)) throw new Unsupported("process substitution");

    const target = this.#requiredWord();
    if (!operator.startsWith("<<")) return { descriptor, operator, target };
    const redirect = { descriptor, operator: "<<", target: [...target, textPart("\n", true)] };
    if (operator !== "<<<") {
      this.#documents.push({ redirect, delimiter: target, stripsTabs: operator === "<<-" });
    }
    return redirect;
  }

  #readDocuments(): void {
    for (const { redirect, delimiter, stripsTabs } of this.#documents.splice(0)) {
      const { line: firstLine } = this;
      const end = literalOf(delimiter) ?? this.fail();
      let text = "";
      this.#hasOpenDocument = true;
      while (this.at < this.text.length) {
        if (stripsTabs) this.take(/\t*/y);
        const line = this.take(/[^\n]*/y);
        this.take(/\n/y);
        this.#hasOpenDocument = line !== end;
        if (line === end) break;
        text += `${line}\n`;
      }
      const isLiteral = bareTextOf(delimiter) === undefined;
      redirect.target = isLiteral ? [textPart(text, true)] : this.document(text, firstLine);
    }
  }
}

/**
 * @param isWhole Whether no more lines will follow, so that the end also ends a here-document.
 * @throws {Failure} For a syntax error.
 * @throws {Unsupported} For syntax of bash that we lack.
 */
export function parseScript(text: string, isWhole = true): Command {
  // With a byte order mark, a real shell takes a first comment for a missing program, and goes on.
  return new Parser(text.replace(/^\ufeff#/, "#")).script(isWhole);
}
