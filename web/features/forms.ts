import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { checkOptions } from "../../_internal/options.ts";
import type { ParseBodyOptions, ParsedBody } from "../request/app_request.ts";
import type { Middleware } from "../context.ts";
import { isEmptyInput } from "../request/empty_input.ts";
import { adding, type Features } from "./features.ts";

const FORM_TYPE = /^(?:multipart\/form-data|application\/x-www-form-urlencoded)\s*(?:;|$)/i;
const BODY_RULES = { all: "boolean", dot: "boolean", omitEmpty: "boolean" } as const;

export const FORMS: Features = {
  async parseBody(request, options) {
    options = checkOptions("parseBody()", options, BODY_RULES);
    if (!FORM_TYPE.test(request.headers.get("content-type") ?? "")) return {};
    const fields = fieldsOf(await request.formData(), options);
    return options.dot ? nested(fields) : fields;
  },
};

function fieldsOf(form: FormData, { all, omitEmpty }: ParseBodyOptions): ParsedBody {
  const lists = new Map<string, (string | File)[]>();
  for (const [name, value] of form) {
    if (!omitEmpty || !isEmptyInput(value)) getOrInsert(lists, name, () => []).push(value);
  }

  const fields: ParsedBody = Object.create(null);
  for (const [name, list] of lists) {
    fields[name] = name.endsWith("[]") || (all && list.length > 1) ? list : list.at(-1)!;
  }
  return fields;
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

/**
 * Adds `c.req.parseBody()` to a `CoreApp`. An `App` needs no such middleware.
 *
 * @example
 * ```ts
 * import { CoreApp } from "@groundwork/std/web/core";
 * import { forms } from "@groundwork/std/web/middleware";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new CoreApp().use(forms());
 * app.post("/", async (c) => c.json(await c.req.parseBody()));
 * const response = await app.request("/", { method: "POST", body: new URLSearchParams("a=1") });
 * assertEquals(await response.json(), { a: "1" });
 * ```
 *
 * @category Middleware
 */
export function forms(): Middleware {
  return adding(FORMS);
}
