// The names and values of settings, in SET and in the statements that store them.
import { unsupported } from "../sql_error.ts";
import type { SettingClause } from "./access_ast.ts";
import { dottedNames, label, optionValue, type Parser, stringLiteral } from "./parser.ts";
import { quoteIdentifier } from "./quote.ts";

export function settingClause(p: Parser): SettingClause | undefined {
  if (p.accept("reset")) return p.accept("all") ? {} : { name: settingName(p) };
  return p.optional("set", settingAssignment);
}

/** All that follows SET. */
export function settingAssignment(p: Parser): SettingClause & { name: string } {
  if (p.accept("time zone")) return { name: "timezone", value: timeZone(p) };
  if (p.peek(1).kind === "string") p.refuseAfter("SET", "catalog");
  if (p.accept("xml option")) return { name: "xmloption", value: label(p) };
  if (p.accept("names")) {
    return {
      name: "client_encoding",
      value: p.atStatementEnd() || p.accept("default") ? undefined : optionValue(p),
    };
  }
  if (p.accept("schema")) return { name: "search_path", value: quoteIdentifier(stringLiteral(p)) };
  const name = settingName(p);
  if (p.accept("from current")) return { name, fromCurrent: true };
  if ((name === "role" || name === "session_authorization") && !p.at("to") && !p.at("=")) {
    return { name, value: p.accept("default") ? undefined : optionValue(p) };
  }
  return { name, value: settingValue(p, name) };
}

export function settingName(p: Parser): string {
  if (p.accept("time zone")) return "timezone";
  if (p.accept("transaction isolation level")) return "transaction_isolation";
  return p.accept("session authorization")
    ? "session_authorization"
    : dottedNames(p).join(".").toLowerCase();
}

function timeZone(p: Parser): string | undefined {
  if (p.choose("local", "default")) return undefined;
  if (!p.accept("interval")) return optionValue(p);
  if (p.at("(")) throw unsupported("an interval with a precision as a time zone");
  const [, sign, hours, minutes = 0] = /^([+-]?)(\d+)(?::(\d+))?$/.exec(stringLiteral(p)) ?? [];
  if (!(p.choose("hour to minute", "hour") ?? minutes) || !hours) {
    throw unsupported("this interval as a time zone");
  }

  return `${sign}${Number(hours) + Number(minutes) / 60}`;
}

/** `TO value, …`; `undefined` for DEFAULT. */
function settingValue(p: Parser, name: string): string | undefined {
  if (!p.choose("to", "=")) p.fail();
  if (p.accept("default")) return undefined;
  return p.list(optionValue).map((value) => name === "search_path" ? quoteIdentifier(value) : value)
    .join(", ");
}
