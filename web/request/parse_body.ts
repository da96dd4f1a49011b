import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { checkOptions } from "../../_internal/options.ts";
import { isExactField } from "../forms/exact_values.ts";
import type { ParseBodyOptions, ParsedBody } from "./app_request.ts";
import { type Field, fieldsOf } from "./body_readers.ts";
import { isEmptyInput } from "./empty_input.ts";

const FORM_TYPE = /^(?:multipart\/form-data|application\/x-www-form-urlencoded)\s*(?:;|$)/i;
const BODY_RULES = { all: "boolean", dot: "boolean", omitEmpty: "boolean" } as const;

/** Reads a form into an object, for `c.req.parseBody()`. Any other body gives an empty one. */
export async function parseBody(request: Request, options: ParseBodyOptions): Promise<ParsedBody> {
  options = checkOptions("parseBody()", options, BODY_RULES);
  if (!FORM_TYPE.test(request.headers.get("content-type") ?? "")) return {};
  const sent = (await fieldsOf(request)).filter((field) => !isExactField(field));
  const fields = byName(sent, options);
  return options.dot ? nested(fields) : fields;
}

function byName(sent: readonly Field[], { all, omitEmpty }: ParseBodyOptions): ParsedBody {
  const lists = new Map<string, (string | File)[]>();
  for (const [name, value] of sent) getOrInsert(lists, name, () => []).push(value);

  const fields: ParsedBody = Object.create(null);
  for (const [name, list] of lists) {
    const last = omitEmpty ? list.findLast((value) => !isEmptyInput(value)) : list.at(-1);
    if (last === undefined) continue;

    // A list keeps its empty inputs, or the values after them would move to other rows.
    if (name.endsWith("[]") || (all && list.length > 1)) fields[name] = list;
    else fields[name] = list.length > 1 ? uploadsOf(list) ?? last : last;
  }
  return fields;
}

/** A later text overrides an earlier one, as a checkbox does its hidden input. No file is dropped. */
function uploadsOf(list: (string | File)[]): File | (string | File)[] | undefined {
  const files = list.filter((value): value is File =>
    typeof value !== "string" && !isEmptyInput(value)
  );
  return files.length > 1 ? list : files[0];
}

/** The objects have no prototype, so that no name of a field reaches `Object.prototype`. */
function nested(fields: ParsedBody): ParsedBody {
  const root: ParsedBody = Object.create(null);
  for (const [name, value] of Object.entries(fields)) {
    const keys = name.split(".");
    // A later `Object.assign()` of the result would take it for a prototype.
    if (keys.includes("__proto__")) continue;

    let parent = root;
    for (const key of keys.slice(0, -1)) {
      const isBranch = typeof parent[key] === "object" &&
        Object.getPrototypeOf(parent[key]) === null;
      if (!isBranch) parent[key] = Object.create(null);
      parent = parent[key] as ParsedBody;
    }
    parent[keys.at(-1)!] = value;
  }
  return root;
}
