import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { ServiceDescription, Settings } from "./definition.ts";

/** By tag, since Jest runs tests in a realm with an `Object` of its own. */
function isMap(value: unknown): value is Settings {
  return Object.prototype.toString.call(value) === "[object Object]";
}

/**
 * Returns settings as a service takes them: a single text in the place of a list is a list of one, and
 * paths and file URLs are absolute paths. What is unknown or of the wrong type is left for the check.
 *
 * @param folder Where relative paths start.
 */
export function resolveSettings(
  { settings = {} }: ServiceDescription,
  given: Settings,
  folder = ".",
): Settings {
  const absolute = (path: unknown): unknown => {
    if (typeof path === "string") return path && resolve(folder, path);
    return (path as URL | null)?.protocol === "file:" ? fileURLToPath((path as URL).href) : path;
  };
  const read = (name: string, value: unknown): unknown => {
    const { rule, isPath } = settings[name] ?? {};
    const whole = isPath ? absolute(value) : value;
    if (rule === "strings" && typeof whole === "string") return [whole];
    if (!isPath) return whole;
    if (Array.isArray(whole)) return whole.map(absolute);
    if (!isMap(whole)) return whole;
    return Object.fromEntries(Object.entries(whole).map(([key, one]) => [key, absolute(one)]));
  };
  if (!isMap(given)) return given;
  return Object.fromEntries(Object.entries(given).map(([name, one]) => [name, read(name, one)]));
}
