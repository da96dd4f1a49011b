/**
 * The options that Git's installed manual pages name, each with values to try.
 *
 * @module
 */
import { existsSync, readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";

/** An option of a command's manual page. */
export interface ManualOption {
  readonly command: string;
  /** Its name, with the dashes. */
  readonly name: string;
  /** The ways to give it, as words of the shell. */
  readonly spellings: readonly string[];
}

/** Values to try, by the option's name and its placeholder. The first row that fits counts. */
const SAMPLES: readonly [fits: RegExp, values: string[]][] = [
  [/^--date\b/, ["short", "2001-01-01T00:00:00"]],
  [/since|after|until|before|expir|<date>|<time|--prune=/, ["2020-09-14T10:00", "now"]],
  [/m(in|ax)-age/, ["1600080000"]],
  [/^-L/, ["2,4", "2,4:a.txt"]],
  [/^--(pretty|format|group)/, ["%s", "%(refname)", "%(path)", "zip"]],
  [/^--sort/, ["-refname"]],
  [/^--filter/, ["blob:none"]],
  [/^--diff-filter/, ["A"]],
  [/^--diff-merges/, ["first-parent"]],
  [/^--color-moved=/, ["plain"]],
  [/^--color-moved-ws/, ["ignore-all-space"]],
  [/^--ws-error-highlight/, ["all"]],
  [/^--(color|ignore-submodules|untracked-files)|<when>/, ["always", "all", "no"]],
  [/^--cleanup/, ["verbatim", "strip"]],
  [/^--conflict/, ["diff3"]],
  [/^--whitespace/, ["error", "fix"]],
  [/^--encoding/, ["ISO-8859-1"]],
  [/^--find-object/, ["v0.9:README"]],
  [/^--output-indicator/, ["X"]],
  [/strategy-option|^-X.*<option/, ["theirs"]],
  [/<strategy>/, ["ours"]],
  [/author|committer|^--from/, ["Bob", "Bob <b@example.com>"]],
  [/-pack\b|exec|<command>|<cmd>|<pager>/, ["exit 1"]],
  [/<(n|num|number|depth|width|lines|size|count|limit|length|max|bytes|k|m|percent\w*)>|^-<n/, [
    "1",
    "10",
    "0",
  ]],
  [/commit|object|rev\b|revision|branch|tree|<ref>|<head>|base|upstream/, [
    "side",
    "topic",
    "HEAD~2",
  ]],
  [/pattern|glob|regex|<string>/, ["line", "Edit", "*1*", "refs/heads/*", "*"]],
  [/file|path|dir/, ["a", "a.txt", "src", "new"]],
  [/./, ["x", "1", "side"]],
];

const FORM = /^(?<name>--(?:\[no-\])?[a-z\d][\w-]*|-[^-\s<[]|-(?=<))(?<value>.*)$/i;
/** Words to choose from, as in `=(yes|no)`, `[=short|full]` and `={a|b}`. */
const CHOICES = /^\[?[= ]\[?[({<]?(?<words>[a-z][\w-]*(?:\|[\w-]+)+)/;

function pagePath(command: string): string {
  return `/usr/share/man/man1/git-${command}.1.gz`;
}

/** Whether a command has a page here. */
export function hasManual(command: string): boolean {
  return existsSync(pagePath(command));
}

/** The groups of synonyms in a page: the terms of its lists, then the options of its synopsis. */
function formsOf(command: string): string[][] {
  const page = gunzipSync(readFileSync(pagePath(command))).toString()
    .replace(/\\f[BIRP]|\\&/g, "").replaceAll("\\-", "-");
  const terms = Array.from(page.matchAll(/^\.PP\n(-.*)\n\.RS 4$/gm), ([, line]) => line!);
  const synopsis = /^\.SH "SYNOPSIS"$([^]*?)^\.SH/m.exec(page)![1]!;
  const mentions = synopsis.match(/(?<=[\s[(|])(--(\[no-\])?[a-z][\w-]+|-[a-z]\b)([= ]<[^>]*>)?/gi);
  return [...terms.map((line) => line.split(/, (?=-)/)), ...(mentions ?? []).map((form) => [form])];
}

function spellingsOf(name: string, value: string): string[] {
  if (value === "") return [name];

  const isOptional = value.startsWith("[");
  const isApart = value.startsWith(" ") || (name.length === 2 && value.startsWith("="));
  const separator = isApart ? " " : name.startsWith("--") ? "=" : "";
  const [, samples] = SAMPLES.find(([fits]) => fits.test(name + value.replace(/^\[/, "")))!;
  const valued = samples.map((sample) => `${name}${separator}'${sample}'`);
  return isOptional ? [name, ...valued] : valued;
}

/** Every option of a command's page, once. */
export function manualOptions(command: string): ManualOption[] {
  const options = new Map<string, string[]>();
  for (const synonyms of formsOf(command)) {
    const forms = synonyms.map((form) => FORM.exec(form)?.groups).filter((form) =>
      form !== undefined
    );
    for (const form of forms) {
      // In `-j, --jobs=<n>`, the value belongs to both.
      const value = form.value || (form.name!.length === 2 ? forms.at(-1)!.value! : "");
      const name = form.name!.replace("[no-]", "");
      if (options.has(name)) continue;

      const choices = name.startsWith("--") && CHOICES.exec(value)?.groups?.words?.split("|");
      options.set(
        name,
        choices ? choices.map((word) => `${name}=${word}`) : spellingsOf(name, value),
      );
      if (name !== form.name) options.set(`--no-${name.slice(2)}`, [`--no-${name.slice(2)}`]);
    }
  }
  return Array.from(options, ([name, spellings]) => ({ command, name, spellings }));
}
