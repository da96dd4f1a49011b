/** The `jsonb_path_` functions and the operators `@?` and `@@`. */
import { SqlError } from "../sql_error.ts";
import { invalidParameter } from "../types/errors.ts";
import { JSON_NULL, type Jsonb } from "../types/json.ts";
import { PathEvaluator } from "./jsonpath_evaluator.ts";
import { DateTimeItem, suppressing } from "./jsonpath_items.ts";
import { type Library, STABLE } from "./library.ts";
import type { CallSite, Implementation } from "./registry.ts";

/** With `silent`, the items up to the first error. */
function query(evaluator: PathEvaluator, silent: boolean): Jsonb[] {
  const found: Jsonb[] = [];
  const collect = () => {
    for (const item of evaluator.items()) {
      found.push(item instanceof DateTimeItem ? String(item) : item);
    }
  };
  if (silent) suppressing(collect);
  else collect();
  return found;
}

function exists(evaluator: PathEvaluator, silent: boolean): boolean | null {
  const test = () => evaluator.exists();
  return silent ? suppressing(test) : test();
}

function match(evaluator: PathEvaluator, silent: boolean): boolean | null {
  const [first, second] = query(evaluator, silent);
  if (second === undefined && typeof first === "boolean") return first;
  if (second === undefined && first === JSON_NULL || silent) return null;
  throw new SqlError("22038", "single boolean result is expected");
}

function binder<T>(
  run: (evaluator: PathEvaluator, silent: boolean) => T,
  useZone = false,
): (site: CallSite) => Implementation<T> {
  return ({ context }) => (document, path, variables, silent = true) => {
    if (variables === undefined || variables instanceof Map) {
      return run(new PathEvaluator(path, document, variables, context, useZone), silent);
    }
    throw invalidParameter('"vars" argument is not an object', {
      detail: "Pass the variables as one object, with a key for each.",
    });
  };
}

export function defineJsonPathFunctions(library: Library): void {
  library.generic("jsonb @? jsonpath -> bool", binder(exists));
  library.generic("jsonb @@ jsonpath -> bool", binder(match));
  for (const useZone of [false, true]) {
    const rest = `${
      useZone ? "_tz" : ""
    }(target jsonb, path jsonpath, vars jsonb = {}, silent bool = false)`;
    const traits = useZone ? STABLE : {};
    library.generic(`jsonb_path_exists${rest} -> bool`, binder(exists, useZone), traits);
    library.generic(`jsonb_path_match${rest} -> bool`, binder(match, useZone), traits);
    library.set(`jsonb_path_query${rest} -> jsonb`, binder(query, useZone), traits);
    library.generic(`jsonb_path_query_array${rest} -> jsonb`, binder(query, useZone), traits);
    library.generic(
      `jsonb_path_query_first${rest} -> jsonb`,
      binder((evaluator, silent) => query(evaluator, silent)[0] ?? null, useZone),
      traits,
    );
  }
}
