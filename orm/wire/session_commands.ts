/** Recognizes the commands for which a transaction's local settings are not enough. */
import { effectsOf, tokenize } from "./effects.ts";

/** The first words of the commands that a transaction may refuse. */
const MAINTENANCE =
  /^(?:vacuum|reindex|cluster|(?:create|alter|drop) (?:database|tablespace|system))\b/;
const SET = /^set (?:session )?(?<name>[\w.]+) (?:=|to) (?<isDefault>default$)?/;
const SET_CONFIG = /^select (?:pg_catalog\.)?set_config \( '(?<name>[\w.]+)' , .*, false \)$/;
const RESET = /^(?:reset|discard) (?<name>[\w.]+)$/;
const SET_DEFAULT = /^set (?:session |local )?(?<name>[\w.]+) (?:=|to) default$/;
const ASSIGNMENT =
  /^(?:set|reset) (?:local |session (?!authorization))?(?<name>session authorization|time zone|[\w.$]+)/;
const SET_CONFIG_NAME = /set_config \( (?:'(?<name>[^']*)'|\$(?<number>\d+))/g;
/** The settings that have a command of their own. */
const SPELLINGS: ReadonlyMap<string, string> = new Map([
  ["session authorization", "role"],
  ["session_authorization", "role"],
  ["time zone", "timezone"],
  ["schema", "search_path"],
]);

const commandOf = (words: string[]) => words.join(" ").replaceAll(" . ", ".").replaceAll('"', "");

/** Whether a text is one statement that may commit by itself, or that no transaction accepts. */
export function standsAlone(text: string): boolean {
  const { steps, isPlain } = effectsOf(text);
  if (isPlain || steps.length !== 1) return false;
  if (steps[0] !== "write") return steps[0] === "procedure";

  const [words] = tokenize(text);
  return MAINTENANCE.test(words!.slice(0, 2).join(" "));
}

/** Returns those of the named settings that a text sets or resets for its session. */
export function changedSettings(
  text: string,
  names: readonly string[],
): Map<string, "set" | "reset"> {
  const changes = new Map<string, "set" | "reset">();
  const { steps, leaves } = effectsOf(text);
  if (!leaves && !steps.some((step) => step === "setting" || step === "inert")) return changes;

  for (const words of tokenize(text)) {
    const command = commandOf(words);
    const set = (SET.exec(command) ?? SET_CONFIG.exec(command))?.groups;
    const reset = RESET.exec(command)?.groups;

    for (const name of names) {
      if (set?.name === name) changes.set(name, set.isDefault ? "reset" : "set");
      else if (reset?.name === name || reset?.name === "all") changes.set(name, "reset");
    }
  }
  return changes;
}

/** Returns the settings that a text assigns, for its transaction or its session. */
export function assignedSettings(text: string, parameters: readonly unknown[] = []): string[] {
  if (effectsOf(text).isPlain) return [];

  const names: string[] = [];
  for (const words of tokenize(text)) {
    const command = commandOf(words);
    const assigned = ASSIGNMENT.exec(command)?.groups?.name;
    if (assigned !== undefined) names.push(assigned);
    if (words[0] !== "select" || words.includes("from")) continue;

    for (const { groups } of command.matchAll(SET_CONFIG_NAME)) {
      names.push(groups!.name ?? String(parameters[Number(groups!.number) - 1]).toLowerCase());
    }
  }
  return names.map((name) => SPELLINGS.get(name) ?? name);
}

/** Values of settings, by name. */
export type SettingValues = ReadonlyMap<string, string>;

/** Returns those of the settings that a text puts back to the server's default at some point. */
export function undoneSettings(text: string, settings: SettingValues): SettingValues {
  const undone = new Map<string, string>();
  if (!effectsOf(text).steps.some((step) => step === "setting" || step === "inert")) return undone;

  for (const words of tokenize(text)) {
    const command = commandOf(words);
    const target = (RESET.exec(command) ?? SET_DEFAULT.exec(command))?.groups?.name;
    for (const [name, value] of settings) {
      if (target === name || target === "all") undone.set(name, value);
    }
  }
  return undone;
}
