/**
 * A command line as a table. Parsing, help, suggestions and shell completions all read it.
 *
 * An option is written as its help shows it: `"--sync"` has no value, `"--data <folder>"` has one,
 * `"--peer <url>..."` may be repeated, and `"-f, --follow"` has a short form. `run` finds them by
 * their long names in `flags`, `text` and `lists`. `"--parallel[=N]"` is a flag that may have a text.
 *
 * A `cli.ts` exports its table as `COMMANDS`, marked `@ignore`, and `cloud/groundwork.ts` names it.
 */
import { isUnderGroundwork } from "./command_name.ts";

/** Options, each with its help. `null` keeps one out of the help. */
export type Options = Readonly<Record<string, string | null>>;

type LongName<Spec> = Spec extends `${string}--${infer Name} <${string}` ? Name
  : Spec extends `${string}--${infer Name}` ? Name
  : string;
type NamesLike<Table, Pattern> = string extends keyof Table ? string
  : LongName<Extract<keyof Table, Pattern>>;

/** The arguments of a command, checked against its options. */
export interface Given<Table extends Options = Options> {
  /** The words that are not options, and all that follow `--`. */
  readonly words: string[];
  /** The arguments after the command's name, as they were typed. */
  readonly args: readonly string[];
  readonly text: Record<NamesLike<Table, `${string}>`>, string | undefined>;
  readonly lists: Record<NamesLike<Table, `${string}>...`>, string[]>;
  readonly flags: Record<
    string extends keyof Table ? string
      : LongName<Exclude<keyof Table, `${string}>` | `${string}>...`>>,
    boolean
  >;
}

/** An exit code, where nothing stands for 0, or the wish to show the command's help. */
export type Outcome = number | void | "help" | "version";

/** The members of every entry of a table. */
interface Named {
  /** One sentence that starts with a verb. */
  readonly summary: string;
  /**
   * The word after `groundwork` that reaches it. An entry inside a group has one only if it stands
   * directly after `groundwork` too, whose help then leaves it out of the group.
   */
  readonly name?: string;
  /** Keeps it out of its parent's help and completions. */
  readonly isHidden?: boolean;
}

/** A command, with all that its help says. */
export interface Command<Context, Table extends Options = Options> extends Named {
  /** Its words as the help shows them: `FILE...`. */
  readonly usage?: string;
  /** The fewest and the most words. [default: none] */
  readonly words?: readonly [least: number, most: number];
  /** The words that a shell offers in place of file names. */
  readonly choices?: readonly string[];
  readonly options?: Table;
  /** The original tool's spellings, each with the option that it stands for. */
  readonly aliases?: Readonly<Record<string, string>>;
  /** Options whose value may be empty. */
  readonly mayBeEmpty?: readonly string[];
  /** Options that other commands of its kind have, each with the reason why this one cannot. */
  readonly refuses?: Readonly<Record<string, string>>;
  /** Paragraphs below the options. */
  readonly details?: string;
  /** The arguments of at least one example, as a shell takes them. */
  readonly examples: readonly string[];
  /** It reads `args` itself, by another program's rules. `options` then only serves the help. */
  readonly isRaw?: boolean;
  run(given: Given<Table>, context: Context): Outcome | Promise<Outcome>;
}

/** Commands under one name. */
export interface Group<Context> extends Named {
  readonly commands: Readonly<Record<string, Entry<Context>>>;
  /** The command that runs when none is named. */
  readonly fallback?: string;
  /** Words that are commands of another group, each with its full name, for the hint. */
  readonly elsewhere?: Readonly<Record<string, string>>;
  /** Paragraphs below the commands. */
  readonly details?: string;
  /** For the root of a command line: returns a line to print after an error of any command. */
  adviseOn?(error: unknown): string | undefined;
}

/** A command whose summary is in its {@linkcode Lazy} entry. */
export type LazyCommand<Context, Table extends Options = Options> = Omit<
  Command<Context, Table>,
  "summary"
>;

/** An entry whose code is loaded only when it is named. */
export interface Lazy<Context> extends Named {
  load(): Promise<LazyCommand<Context> | Omit<Group<Context>, "summary">>;
}

/** An entry of a table. */
export type Entry<Context> = Command<Context> | Group<Context> | Lazy<Context>;

/** Defines a command whose `run` knows the names of its options. */
export function command<Context, const Table extends Options = Record<never, string>>(
  definition: Command<Context, Table>,
): Command<Context> {
  return definition as unknown as Command<Context>;
}

/** An option of a table, taken apart. */
export interface Option {
  /** As the table has it. */
  readonly spec: string;
  readonly name: string;
  readonly short: string | undefined;
  readonly kind: "flags" | "text" | "lists";
  readonly help: string | null;
}

/** Returns the options of a command. */
export function optionsOf({ options = {} }: Pick<Command<never>, "options">): Option[] {
  return Object.entries(options).map(([spec, help]) => {
    const [, short, name, value, repeats] = /^(?:-(\w), )?--([\w.-]+)(?:\[=.+\])?( <.+>)?(\.\.\.)?$/
      .exec(
        spec,
      )!;
    const kind = repeats ? "lists" : value ? "text" : "flags";
    return { spec, name: name!, short, kind, help };
  });
}

/** Returns options of which the help shows some, for commands that accept each other's options. */
export function showOnly<Table extends Options>(
  options: Table,
  names: readonly LongName<keyof Table>[],
): Record<keyof Table, string | null> {
  const shown = new Set<string>(names);
  return Object.fromEntries(
    optionsOf({ options }).map(({ spec, name, help }) => [spec, shown.has(name) ? help : null]),
  ) as Record<keyof Table, string | null>;
}

/** Returns the short and the original tool's spellings of a command's options, each with its option. */
export function aliasesOf(
  definition: Pick<Command<never>, "options" | "aliases">,
): Record<string, string> {
  const withShort = optionsOf(definition).filter(({ short }) => short);
  return Object.fromEntries([
    ...withShort.map(({ short, name }) => [short, name]),
    ...Object.entries(definition.aliases ?? {}),
  ]);
}

/** Returns the entries that a group's help shows. */
export function shownEntries<Context>(group: Group<Context>): [string, Entry<Context>][] {
  const shown = Object.entries(group.commands).filter(([, { isHidden }]) => !isHidden);
  const own = shown.filter(([, { name }]) => name === undefined);
  return isUnderGroundwork() && own.length > 0 ? own : shown;
}

/** Returns an entry with its code loaded. */
export async function loadEntry<Context>(
  entry: Entry<Context>,
): Promise<Command<Context> | Group<Context>> {
  if (!("load" in entry)) return entry;
  const { load: _, ...named } = entry;
  return { ...await entry.load(), ...named };
}

/** Yields an entry and all that its help leads to, each with the words that follow `groundwork`. */
export async function* walkCommands<Context>(
  entry: Entry<Context>,
  path: readonly string[] = [],
): AsyncGenerator<[path: readonly string[], entry: Command<Context> | Group<Context>]> {
  const loaded = await loadEntry(entry);
  yield [path, loaded];
  if (!("commands" in loaded)) return;
  for (const [name, child] of shownEntries(loaded)) yield* walkCommands(child, [...path, name]);
}
