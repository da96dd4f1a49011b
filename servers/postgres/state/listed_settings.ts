// The settings of PostgreSQL that the engine has no definition for. They show their defaults, and
// only those that tune storage or warnings can be given another value.
import { perVersion, recorded } from "../catalog/recorded.ts";
import type { Value } from "../types/mod.ts";
import { ServerSetting } from "./server_settings.ts";

const settingsOf = perVersion((version) =>
  new Map(recorded("settings", version).map((setting) => [setting.name, setting]))
);

/** The default in the form that SHOW prints. */
export function listedDefault(name: string, version: number): string | undefined {
  const setting = settingsOf(version).get(name);
  if (!setting) return undefined;

  const { context, initial, unit } = setting;
  return new ServerSetting(context, { initial, unit: unit ?? undefined }).initial;
}

/** No result depends on these. */
const HINTS = new Set([
  "debug_logical_replication_streaming",
  "default_toast_compression",
  "icu_validation_level",
  "io_combine_limit",
  "vacuum_buffer_usage_limit",
]);

/** A listed setting that a session of PostgreSQL can change, and whether any value of it is harmless. */
export function listedSetting(
  name: string,
  version: number,
): { setting: ServerSetting; isHint: boolean } | undefined {
  const listed = settingsOf(version).get(name);
  if (listed?.context !== "user" && listed?.context !== "superuser") return undefined;

  const { context, initial, unit, choices, min, max } = listed;
  const setting = new ServerSetting(context, {
    initial,
    unit: unit ?? undefined,
    ...choices && { choices },
    ...min !== null && { min: Number(min), max: Number(max) },
  });
  return { setting, isHint: HINTS.has(name) };
}

/** The rows of `pg_settings` for the settings that are not `defined`. `read` gives a value as SHOW does. */
export function listedSettingRows(
  version: number,
  defined: ReadonlySet<string>,
  read: (name: string) => string,
): Record<string, Value>[] {
  return recorded("settings", version).filter(({ name }) => !defined.has(name)).map((setting) => {
    const { name, unit, context, vartype, initial } = setting;
    const value = unit
      ? String(new ServerSetting(context, { initial, unit }).amountOf(read(name)))
      : read(name);
    return {
      name,
      setting: value,
      unit,
      context,
      vartype,
      source: value === initial ? "default" : "session",
      min_val: setting.min,
      max_val: setting.max,
      enumvals: setting.choices,
      boot_val: initial,
      reset_val: initial,
      pending_restart: false,
    };
  });
}
