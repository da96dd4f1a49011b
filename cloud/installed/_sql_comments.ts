/** Finds the comments in SQL (PostgreSQL's manual, "Lexical Structure"). */

/** A word is a token too, since it may contain `$` or end with `e`. */
const TOKEN =
  /--[^\n\r]*[\n\r]?|\/\*|[eE]'(?:[^'\\]+|\\[^]|'')*'?|'[^']*'?|"[^"]*"?|\$(?:[A-Za-z_\x80-\uffff][\w\x80-\uffff]*)?\$|[\w\x80-\uffff][\w$\x80-\uffff]*/g;
/** After these words, a string in dollar quotes is code. */
const BEFORE_CODE = /^(?:do|as|plpgsql)$/i;

/** Patterns take this em space for white space, and PostgreSQL does not. */
const MARK = "\u2003";

/** SQL without its comments. */
export interface BareSql {
  /** Has a kind of space in place of each comment. */
  readonly text: string;
  /** Puts the comments back into a changed `text`. */
  restore(changed: string): string;
}

/** Block comments nest. */
function endOfComment(sql: string, start: number): number {
  const marks = /\/\*|\*\//g;
  marks.lastIndex = start;

  let depth = 0;
  for (let mark = marks.exec(sql); mark !== null; mark = marks.exec(sql)) {
    depth += mark[0] === "/*" ? 1 : -1;
    if (depth === 0) return marks.lastIndex;
  }
  return sql.length;
}

/** Yields the start and the end of each comment, also in the body of a function. */
function* findComments(sql: string): Generator<[start: number, end: number]> {
  const tokens = new RegExp(TOKEN);
  const openTags: string[] = [];
  let previous = "";

  for (let match = tokens.exec(sql); match !== null; match = tokens.exec(sql)) {
    const { 0: token, index } = match;
    const openTag = openTags.at(-1);
    if (token === "/*" || token.startsWith("--")) {
      if (token === "/*") tokens.lastIndex = endOfComment(sql, index);
      // The end of a body also ends a comment in it.
      const length = openTag ? sql.slice(index, tokens.lastIndex).indexOf(openTag) : -1;
      if (length >= 0) tokens.lastIndex = index + length;
      yield [index, tokens.lastIndex];
      continue;
    }

    if (openTag && token.endsWith(openTag)) openTags.pop();
    else if (token.startsWith("$") && BEFORE_CODE.test(previous)) openTags.push(token);
    else if (token.startsWith("$")) {
      const end = sql.indexOf(token, tokens.lastIndex);
      tokens.lastIndex = end < 0 ? sql.length : end + token.length;
    }
    previous = token;
  }
}

export function withoutComments(sql: string): BareSql {
  const removed: string[] = [];
  let text = "";
  let at = 0;
  const addCode = (code: string): void => {
    text += code;
    // The SQL's own em spaces come back in their turn.
    for (const _ of code.matchAll(new RegExp(MARK, "g"))) removed.push(MARK);
  };

  for (const [start, end] of /--|\/\*/.test(sql) ? findComments(sql) : []) {
    addCode(sql.slice(at, start));
    text += MARK;
    removed.push(sql.slice(start, end));
    at = end;
  }
  addCode(sql.slice(at));

  const restore = (changed: string): string => {
    let index = 0;
    return changed.replaceAll(MARK, () => removed[index++]!);
  };
  return { text, restore };
}
