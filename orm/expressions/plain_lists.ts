/** Arrays in the `sql` tag, after `IN` and in `= ANY(…)` or `<> ALL(…)`. */
import { mayNameSpecial, PLAIN_KIND } from "../columns/bare_names.ts";
import { Sql } from "../sql.ts";
import type { TemplateParts } from "./plain_case.ts";

/** The operator before a list. */
const OPERATOR =
  /(?:(?<not>\bNOT\s+)?\bIN|=\s*(?<any>ANY)|(?:<>|!=)\s*(?<all>ALL))\s*(?<open>\(\s*)?$/i;
/** The parenthesis after a list, and the cast that PostgreSQL's users write before it. */
const CLOSING = /^\s*(?:::[\w ]+\[\]\s*)?\)/;

/** The kind under which values can be sent as one parameter, if they have one. */
function findListKind(list: readonly unknown[]): "text" | "integer" | undefined {
  if (list.every((item) => typeof item === "string")) return "text";
  return list.every(Number.isSafeInteger) ? "integer" : undefined;
}

/**
 * The same template with a list in place of each such array. `ANY` and `ALL` send theirs as one
 * parameter, unless SQLite may have to convert each value.
 */
export function withLists({ strings, values }: TemplateParts): TemplateParts {
  const hasStoredForm = mayNameSpecial(strings) ||
    values.some((content) => content instanceof Sql && !PLAIN_KIND.test(content.kind ?? "text"));
  const texts = [strings[0]!];
  const pieces: unknown[] = [];
  for (const [at, content] of values.entries()) {
    const after = strings[at + 1]!;
    const operator = Array.isArray(content) ? OPERATOR.exec(texts.at(-1)!) : null;
    const { not, any, all, open } = operator?.groups ?? {};
    const closing = open === undefined ? "" : CLOSING.exec(after)?.[0];
    if (operator === null || closing === undefined) {
      pieces.push(content);
      texts.push(after);
      continue;
    }

    const list = content as unknown[];
    const negated = (not ?? all) !== undefined;
    const before = texts.pop()!.slice(0, operator.index);
    const rest = after.slice(closing.length);
    const kind = findListKind(list);
    const isOneParameter = (any ?? all) !== undefined && kind !== undefined && !hasStoredForm;
    if (isOneParameter || list.length === 0) {
      pieces.push(new Sql([{ type: "list", values: [...list], kind, negated }]));
      texts.push(before, rest);
      continue;
    }

    texts.push(`${before.trimEnd()} ${negated ? "NOT IN" : "IN"} (`);
    for (const item of list) {
      pieces.push(item);
      texts.push(", ");
    }
    texts[texts.length - 1] = `)${rest}`;
  }
  return { strings: texts, values: pieces };
}
