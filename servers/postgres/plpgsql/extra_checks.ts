// `plpgsql.extra_errors` and `plpgsql.extra_warnings` (PostgreSQL 15, section 43.12.2).
import type { SqlError } from "../sql_error.ts";
import type { ExtraCheck } from "../state/settings.ts";
import type { PlpgsqlContext } from "./context.ts";

function lists(backend: PlpgsqlContext, setting: string, check: ExtraCheck): boolean {
  const value = backend.setting(setting);
  return value !== "none" && (/^all$/i.test(value) || value.toLowerCase().includes(check));
}

export function isChecked(backend: PlpgsqlContext, check: ExtraCheck): boolean {
  return lists(backend, "plpgsql.extra_errors", check) ||
    lists(backend, "plpgsql.extra_warnings", check);
}

/** Throws the finding of a check, sends it as a warning, or ignores it, as the settings say. */
export function reportFinding(backend: PlpgsqlContext, check: ExtraCheck, finding: SqlError): void {
  if (lists(backend, "plpgsql.extra_errors", check)) throw finding;
  if (lists(backend, "plpgsql.extra_warnings", check)) {
    backend.notice("WARNING", finding.code, finding.message, finding.fields);
  }
}
