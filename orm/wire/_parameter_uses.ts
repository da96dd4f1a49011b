/** Tells from a statement's tokens how much the type of each parameter matters. */

/**
 * The use of a parameter, from the most harmless on:
 *
 * - `returned`: it is inserted into a column of the result, so it is both `stored` and `guarded`;
 * - `stored`: it is the whole new value of a column;
 * - `guarded`: it is compared with a column of the result, so the server refuses the statement once
 *   that column has another type;
 * - `counted`: it is compared with something else, is a limit, or is added to a column in place;
 * - `computed`: everything else.
 */
export type Use = typeof USES[number];

const USES = ["returned", "stored", "guarded", "counted", "computed"] as const;

const CLAUSES = ["select", "from", "where", "values", "set", "returning", "on", "order", "having"];
const SET_OPERATIONS = ["union", "intersect", "except"];
const COMPARISONS = ["=", "<", ">", "!", "like", "ilike"];
const BEFORE_CONDITION = ["where", "and", "or", "not", "on", "("];
const BEFORE_BOUND = ["limit", "offset", "between", "and"];
const WORD = /^["\p{L}_]/u;
/**
 * The first name in a statement of `plans/_combined_statement.ts`. Its selects are within two pairs
 * of parentheses, and all of their fields are columns of the result.
 */
const COMBINED = '"\u0001part0"';

/** The statement itself, or a pair of parentheses in it. */
interface Scope {
  /** The clause's keyword. A list inherits `values` or `in`; a new value is `assigned`. */
  clause: string;
  /** The index of the opening parenthesis. */
  readonly start: number;
  isSubquery: boolean;
}

/** A parameter's token includes the comma after it. */
const endsItem = (word: string | undefined): boolean => word?.at(-1) === ",";

/** Returns the items of the outermost `SELECT` or `RETURNING`, without aliases and spaces. */
function resultItems(words: readonly string[]): string[] {
  const items: string[] = [];
  let depth = 0;
  let isInList = false;

  for (const word of words) {
    if (depth === 0 && SET_OPERATIONS.includes(word)) return [];
    if (depth === 0 && CLAUSES.includes(word)) {
      isInList = word === "returning" || (word === "select" && !words.includes("into"));
      items.push("");
    } else if (isInList && depth === 0 && (word === "," || word === "as")) {
      // The space keeps an alias from being taken for a column.
      items.push(word === "as" ? " " : "");
    } else if (isInList) items[items.length - 1] += word;

    if (word === "(" || word === "[") depth++;
    else if (word === ")" || word === "]") depth--;
  }
  return items;
}

/** Whether a condition begins with a column of the result, which ends at this index. */
function isReturned(words: readonly string[], end: number, items: readonly string[]): boolean {
  const start = words[end - 1] === "." ? end - 2 : end;
  if (!WORD.test(words[end] ?? "") || !BEFORE_CONDITION.includes(words[start - 1]!)) return false;

  const column = words.slice(start, end + 1).join("");
  return items.some((item) => item === column || item === "*" || item === `${words[start]}.*`);
}

/** Whether an insert returns every column that it fills, unchanged. */
function returnsInserted(words: readonly string[], items: readonly string[]): boolean {
  if (items.includes("*")) return true;

  const start = words.indexOf("(");
  const end = words.indexOf(")");
  if (words[end + 1] !== "values") return false;

  const table = words[start - 1];
  return words.slice(start + 1, end).every((word) =>
    word === "," || items.includes(word) || items.includes(`${table}.${word}`)
  );
}

/** Whether a column's whole new value is `(column + $1)`, as the query builder writes it. */
function isEnclosedStep(words: readonly string[], at: number, { start }: Scope): boolean {
  const next = words[at + 2] ?? ",";
  return ["+", "-"].includes(words[at - 1]!) &&
    start === (words[at - 3] === "." ? at - 5 : at - 3) &&
    words[at + 1] === ")" && (next === "," || CLAUSES.includes(next));
}

function useAt(words: readonly string[], at: number, scope: Scope, items: string[]): Use {
  const before = words[at - 1] ?? "";
  const after = words[at + 1] ?? ")";
  if (!endsItem(words[at]) && after !== ")" && after !== "," && !WORD.test(after)) {
    return "computed";
  }

  const isItem = before === "(" || endsItem(before);
  if (isItem && scope.clause === "values") return "stored";
  if (scope.clause === "set") {
    if (before === "=" && (words[at - 3] === "set" || endsItem(words[at - 3]))) return "stored";

    const isStep = before === "+" || before === "-";
    if (isStep && words[words[at - 3] === "." ? at - 5 : at - 3] === "=") return "counted";
  }

  if (scope.clause === "assigned" && isEnclosedStep(words, at, scope)) return "counted";

  let left = isItem && scope.clause === "in" ? scope.start - 2 : at - 1;
  while (COMPARISONS.includes(words[left]!)) left--;
  if (left === at - 1) return BEFORE_BOUND.includes(before) ? "counted" : "computed";
  return !scope.isSubquery && isReturned(words, left, items) ? "guarded" : "counted";
}

/** Records the least harmless use of each parameter that has no cast, by its index. */
export function addUses(uses: Map<number, Use>, words: readonly string[]): void {
  const scopes: Scope[] = [{ clause: "", start: 0, isSubquery: false }];
  const selectDepth = words[1] === COMBINED ? 3 : 1;
  let items: string[] | undefined;
  let returnsRow: boolean | undefined;

  words.forEach((word, at) => {
    const scope = scopes.at(-1)!;
    const number = word[0] === "$" ? parseInt(word.slice(1), 10) : NaN;

    if (number > 0) {
      const isCast = (words[at + 1] === ":" && words[at + 2] === ":") ||
        (words[at + 1] === "as" && words[at - 2] === "cast");
      if (isCast) return;

      let use = useAt(words, at, scope, items ??= resultItems(words));
      const isInserted = use === "stored" && scope.clause === "values";
      if (isInserted && (returnsRow ??= returnsInserted(words, items))) use = "returned";
      if (USES.indexOf(use) > USES.indexOf(uses.get(number - 1)!)) uses.set(number - 1, use);
    } else if (word === "(" || word === "[") {
      const isRow = scopes.length === 1 && scope.clause === "values" && words[0] === "insert";
      const isAssigned = scope.clause === "set" && words[at - 1] === "=";
      const clause = isRow
        ? "values"
        : isAssigned
        ? "assigned"
        : words[at - 1] === "in"
        ? "in"
        : "";
      scopes.push({ clause, start: at, isSubquery: scope.isSubquery });
    } else if (word === ")" || word === "]") {
      if (scopes.length > 1) scopes.pop();
    } else if (CLAUSES.includes(word)) {
      scope.clause = word;
      scope.isSubquery = scopes.length > selectDepth || (word === "where" && words[0] === "insert");
      if (word === "select" && selectDepth > 1 && !scope.isSubquery) {
        items = resultItems(words.slice(at, words.indexOf("from", at)));
      }
    }
  });
}
