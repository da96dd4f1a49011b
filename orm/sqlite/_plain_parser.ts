/** Reads the expressions in plain SQL, be it a statement or any part of one, and knows no types. */

/** The tokens from `start` up to `end`. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** Gives each part of an expression its meaning, from the inside out. */
export interface Rules<T extends Span> {
  /** A name or a constant; nothing, if the span is empty. */
  value(span: Span): T;
  /**
   * An operator in capitals, or a function in small letters. Parentheses are `(`, a list is `ROW`,
   * the results of a `CASE` are `CASE`, its tests `WHEN`, and a cast is `AS` with its type.
   */
  apply(name: string, operands: readonly T[], span: Span): T;
  /** A whole expression, after the keyword `clause`. */
  item(clause: string, term: T): void;
}

/** The operators, from those that bind loosely to those that bind tightly. */
const LEVELS: readonly RegExp[] = [
  /^OR$/,
  /^AND$/,
  /^(?:==?|<>|!=|IS|IN|BETWEEN|I?LIKE|GLOB|ISNULL|NOTNULL)$/,
  /^(?:[<>]=?|ESCAPE)$/,
  /^(?:[&|~^@#:]|<<|>>)$/,
  /^[-+]$/,
  /^[*/%]$/,
  /^(?:\|\||->>?|COLLATE)$/,
];
const NOT_LEVEL = 2;
const CLAUSE =
  /^(?:SELECT|DISTINCT|FROM|WHERE|ON|USING|JOIN|HAVING|SET|VALUES|RETURNING|ORDER|GROUP|PARTITION|LIMIT|ROWS|RANGE|UNION|EXCEPT|INTERSECT)$/;
const SEPARATOR = /^(?:[,;)]|AS|BY|ALL|ASC|DESC|NULLS|WHEN|THEN|ELSE|END|)$/;
/** Anything that is nested more deeply is read as unknown values. */
const MAX_DEPTH = 200;

/** A reader that passes over whatever is not an expression. */
export class PlainParser<T extends Span> {
  readonly #words: readonly string[];
  readonly #rules: Rules<T>;
  #at = 0;
  #depth = 0;

  /** `words` are the tokens in capitals. */
  constructor(words: readonly string[], rules: Rules<T>) {
    this.#words = words;
    this.#rules = rules;
  }

  /** Reads everything. Returns the expression, if there is nothing else. */
  read(): T | undefined {
    const [first] = this.#items();
    while (this.#at < this.#words.length) this.#items();
    return first?.start === 0 && first.end === this.#words.length ? first : undefined;
  }

  get #word(): string {
    return this.#words[this.#at] ?? "";
  }

  #take(word: string): boolean {
    if (this.#word !== word) return false;
    this.#at++;
    return true;
  }

  #apply(name: string, operands: readonly T[], start: number): T {
    return this.#rules.apply(name, operands, { start, end: this.#at });
  }

  /** Reads past the closing parenthesis. Returns the arguments, or the fields of a select. */
  #items(): T[] {
    const items: T[] = [];
    let clause = "";
    while (this.#word !== "" && !this.#take(")")) {
      if (CLAUSE.test(this.#word)) clause = this.#words[this.#at++]!;
      else if (this.#take("AS")) this.#at += Number(/^[^(]/.test(this.#word) && clause !== "");
      else if (SEPARATOR.test(this.#word)) this.#at++;
      else {
        // The sign of an assignment compares nothing.
        if (clause === "SET" && this.#words[this.#at + 1] === "=") this.#at += 2;
        const term = this.#expression(0);
        this.#rules.item(clause, term);
        if (["", "SELECT", "DISTINCT"].includes(clause)) items.push(term);
      }
    }
    return items;
  }

  #expression(minLevel: number): T {
    const start = this.#at;
    if (this.#depth >= MAX_DEPTH) return this.#rules.value({ start, end: ++this.#at });

    this.#depth++;
    let left = this.#operand();
    while (true) {
      const at = this.#at + Number(this.#word === "NOT");
      const operator = this.#words[at] ?? "";
      const level = LEVELS.findIndex((operators) => operators.test(operator));
      if (level < minLevel) break;
      this.#at = at + 1;
      left = this.#apply(operator, [left, ...this.#rightSides(operator, level + 1)], start);
    }
    this.#depth--;
    return left;
  }

  #rightSides(operator: string, level: number): T[] {
    if (operator.endsWith("NULL")) return [];
    if (operator === "IN" && this.#take("(")) return this.#items();
    if (operator === "IS") { for (const word of ["NOT", "DISTINCT", "FROM"]) this.#take(word); }

    const right = this.#expression(level);
    return operator === "BETWEEN" && this.#take("AND") ? [right, this.#expression(level)] : [right];
  }

  #operand(): T {
    const start = this.#at;
    const word = this.#word;
    if (this.#take("NOT")) return this.#apply(word, [this.#expression(NOT_LEVEL)], start);
    if (this.#take("-") || this.#take("+")) {
      return this.#apply(word, [this.#expression(LEVELS.length)], start);
    }
    if (this.#take("CASE")) return this.#case(start);
    if (this.#take("(")) {
      const items = this.#items();
      return this.#apply(items.length === 1 ? "(" : "ROW", items, start);
    }
    if (SEPARATOR.test(word) || CLAUSE.test(word) || LEVELS.some((level) => level.test(word))) {
      return this.#rules.value({ start, end: start });
    }

    this.#at++;
    if (/^\w+$/.test(word) && this.#take("(")) return this.#call(word, start);
    while (this.#take(".")) this.#at++;
    return this.#rules.value({ start, end: this.#at });
  }

  #case(start: number): T {
    const tests = this.#word === "WHEN" ? undefined : [this.#expression(0)];
    const results: T[] = [];
    while (this.#take("WHEN")) {
      const test = this.#expression(0);
      tests?.push(test);
      if (this.#take("THEN")) results.push(this.#expression(0));
    }
    if (this.#take("ELSE")) results.push(this.#expression(0));
    this.#take("END");

    if (tests !== undefined) this.#apply("WHEN", tests, start);
    return this.#apply(tests === undefined ? "CASE" : "CASE OF", results, start);
  }

  #call(name: string, start: number): T {
    if (name === "CAST") {
      const operand = this.#expression(0);
      const from = this.#at;
      this.#items();
      return this.#apply(this.#words.slice(from, this.#at - 1).join(" "), [operand], start);
    }

    const operands = this.#items();
    if (this.#take("FILTER") && this.#take("(")) this.#items();
    if (this.#take("OVER")) {
      if (this.#take("(")) this.#items();
      else this.#at++;
    }
    return this.#apply(name.toLowerCase(), operands, start);
  }
}
