// RAISE and ASSERT (PostgreSQL 15, section 43.9).
import { SqlError } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import type { Step } from "./ast.ts";
import { conditionCode } from "./conditions.ts";
import type { Environment } from "./environment.ts";

const DEFAULT_CODES: Record<string, string> = { exception: "P0001", warning: "01000" };

function* formatMessage(
  env: Environment,
  { format, args }: Of<Step, "raise">,
): Task<string | undefined> {
  const texts: string[] = [];
  for (const arg of args) {
    const [value, type] = yield* env.evaluate(arg);
    texts.push(value === null ? "<NULL>" : type.format(value, env.backend));
  }
  return format?.replace(/%%?/g, (mark) => mark === "%" ? texts.shift()! : "%");
}

/** `handled` is the error of the enclosing handler. */
export function* raise(env: Environment, step: Of<Step, "raise">, handled?: SqlError): Task {
  const { level, condition, format, options } = step;
  if (!condition && format === undefined && options.length === 0) {
    const message = "RAISE without parameters cannot be used outside an exception handler";
    throw handled ?? new SqlError("0Z002", message);
  }

  const settings: Record<string, string | undefined> = {
    message: yield* formatMessage(env, step),
    errcode: condition,
  };
  for (const [name, value] of options) {
    const text = yield* env.evaluateAs(value, t.text);
    if (text === null) throw new SqlError("22004", "RAISE statement option cannot be null");
    if (settings[name] !== undefined) {
      throw new SqlError("42601", `RAISE option already specified: ${name.toUpperCase()}`);
    }
    settings[name] = text;
  }

  const { message, errcode, datatype: dataType, ...rest } = settings;
  const code = errcode ? conditionCode(errcode) : DEFAULT_CODES[level] ?? "00000";
  const text = message ?? errcode ?? code;
  const fields = { ...rest, dataType, routine: "exec_stmt_raise" };
  if (level === "exception") throw new SqlError(code, text, fields);
  env.backend.notice(level.toUpperCase(), code, text, fields);
}

export function* assert(env: Environment, { condition, message }: Of<Step, "assert">): Task {
  if (env.backend.setting("plpgsql.check_asserts") === "off") return;
  if (yield* env.holds(condition)) return;

  const text = message && (yield* env.evaluateAs(message, t.text));
  throw new SqlError("P0004", text ?? "assertion failed", { routine: "exec_stmt_assert" });
}
