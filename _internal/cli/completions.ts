/**
 * Completions of `groundwork` for shells. A script holds the whole table, so completing starts no
 * program. It finds the command among the words typed so far, and then offers that command's
 * options after a dash, and otherwise its subcommands or choices, or file names.
 */
import { type Group, optionsOf, shownEntries, walkCommands } from "./commands.ts";

/** The shells that have completions. */
export const SHELLS = ["bash", "zsh", "fish"] as const;

/** A command or a group, by a path such as `/redis/serve`, with what may follow it. */
interface Place {
  readonly path: string;
  readonly words: string;
  readonly options: string;
  /** The options after which a value follows. */
  readonly valued: string;
}

async function placesOf(table: Group<never>): Promise<Place[]> {
  const places: Place[] = [];
  for await (const [path, entry] of walkCommands(table)) {
    const isGroup = "commands" in entry;
    const words = isGroup ? shownEntries(entry).map(([name]) => name) : entry.choices ?? [];
    const options = isGroup ? [] : optionsOf(entry).filter(({ help }) => help !== null);
    const names = (list: typeof options) => list.map(({ name }) => `--${name}`);
    places.push({
      path: path.map((word) => `/${word}`).join(""),
      words: words.join(" "),
      options: [...names(options), "--help"].join(" "),
      valued: names(options.filter(({ kind }) => kind !== "flags")).join(" "),
    });
  }
  return places;
}

/** The part that bash and zsh share: it sets `offers` from `typed` and `current`. */
function findOffers(places: readonly Place[]): string {
  const cases = places.map(({ path, words, options, valued }) =>
    `    '${path}') names='${words}' options='${options}' valued='${valued}' ;;`
  );
  return `  local place='' previous='' word names options valued offers
  for word in "\${typed[@]}"; do
    case "$place/$word" in
      ${places.slice(1).map(({ path }) => path).join("|")}) place="$place/$word" ;;
    esac
    previous=$word
  done
  case "$place" in
${cases.join("\n")}
  esac
  if [[ -n $previous && " $valued " == *" $previous "* ]]; then offers=''
  elif [[ $current == -* ]]; then offers=$options
  else offers=$names
  fi`;
}

function forBash(places: readonly Place[]): string {
  return `_groundwork() {
  local typed=("\${COMP_WORDS[@]:1:COMP_CWORD-1}") current=\${COMP_WORDS[COMP_CWORD]}
${findOffers(places)}
  COMPREPLY=($(compgen -W "$offers" -- "$current"))
}
complete -o default -F _groundwork groundwork`;
}

function forZsh(places: readonly Place[]): string {
  return `#compdef groundwork
_groundwork() {
  local -a typed=("\${(@)words[2,CURRENT-1]}")
  local current=$PREFIX
${findOffers(places)}
  compadd -- \${=offers} || _files
}
if [[ $funcstack[1] == _groundwork ]]; then _groundwork "$@"; else compdef _groundwork groundwork; fi`;
}

function forFish(places: readonly Place[]): string {
  const rules = places.flatMap(({ path, words, options, valued }) => {
    const rule = `complete -c groundwork -n '__groundwork_is_at "${path}"'`;
    const takesValue = new Set(valued.split(" "));
    return [
      ...words === "" ? [] : [`${rule} -f -a '${words}'`],
      ...options.split(" ").map((name) =>
        `${rule} -l ${name.slice(2)}${takesValue.has(name) ? " -r -F" : ""}`
      ),
    ];
  });
  return `function __groundwork_is_at
  set -l place ''
  for word in (commandline -opc)[2..]
    if contains -- "$place/$word" ${places.slice(1).map(({ path }) => path).join(" ")}
      set place "$place/$word"
    end
  end
  test "$place" = "$argv[1]"
end
${rules.join("\n")}`;
}

/** Returns the script that makes a shell complete the commands of a table. */
export async function formatCompletions(
  shell: typeof SHELLS[number],
  table: Group<never>,
): Promise<string> {
  return { bash: forBash, zsh: forZsh, fish: forFish }[shell](await placesOf(table));
}
