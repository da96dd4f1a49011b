/** COMMAND DOCS, from which redis-cli makes its hints. */
import type { Caller } from "./caller.ts";
import type { Command } from "../_command.ts";
import { complexityOf } from "./_command_traits.ts";
import { LATER_SYNTAX, SYNTAX } from "./_syntax.ts";

interface Argument {
  name: string;
  type: string;
  token?: string;
  flags: string[];
  children?: Argument[];
}

const TYPES: Record<string, string> = {
  k: "key",
  i: "integer",
  d: "double",
  p: "pattern",
  t: "unix-time",
};
const WORD = /\.\.\.|[[\]<>|]|[^ .[\]<>|]+/g;

function group(type: "oneof" | "block", children: Argument[]): Argument {
  if (children.length === 1) return children[0]!;
  return { name: `${children[0]!.name}-${type}`, type, flags: [], children };
}

/** Takes arguments from the words, up to the end of a group or an alternative. */
function readSequence(words: string[]): Argument[] {
  const sequence: Argument[] = [];
  while (words.length > 0 && !"]>|".includes(words[0]!)) {
    const argument = readArgument(words);
    const before = sequence.at(-1);
    const takesToken = argument.token === undefined && !argument.flags.includes("optional");
    if (takesToken && before?.type === "pure-token" && before.flags.length === 0) {
      argument.token = sequence.pop()!.token!;
    }
    sequence.push(argument);
  }
  return sequence;
}

function readChoice(words: string[]): Argument {
  const choices: Argument[] = [];
  do choices.push(group("block", readSequence(words))); while (words.shift() === "|");
  return group("oneof", choices);
}

function readArgument(words: string[]): Argument {
  const word = words.shift()!;
  const argument = word === "[" || word === "<" ? readChoice(words) : argumentOf(word);
  if (word === "[") argument.flags.unshift("optional");
  if (words[0] === "...") {
    words.shift();
    argument.flags.push("multiple");
    if (argument.token !== undefined) argument.flags.push("multiple_token");
  }
  return argument;
}

function argumentOf(word: string): Argument {
  if (!/[a-z]/.test(word)) {
    return {
      name: word.toLowerCase(),
      type: "pure-token",
      token: word.replace('""', ""),
      flags: [],
    };
  }
  const [, name, letter = ""] = /^(.*?)(?::(.))?$/.exec(word)!;
  return { name: name!, type: TYPES[letter] ?? (name === "key" ? "key" : "string"), flags: [] };
}

function describeArguments(client: Caller, list: readonly Argument[]): void {
  client.bulk("arguments");
  client.array(list.length);
  for (const { flags, children, ...texts } of list) {
    const isValue = children === undefined && texts.type !== "pure-token";
    const fields = Object.entries(isValue ? { ...texts, display_text: texts.name } : texts);
    client.map(fields.length + (children === undefined ? 1 : 2));
    for (const text of [...fields.flat(), "flags"]) client.bulk(text);
    client.simples(flags);
    if (children !== undefined) describeArguments(client, children);
  }
}

/** Writes the name of a command and its documentation. */
export function describeDocs(client: Caller, command: Command): void {
  const { fullName, summary, group, children } = command;
  const start = SYNTAX.indexOf(`\n${fullName} `) + 1;
  const [, since, ...rest] = SYNTAX.slice(start, SYNTAX.indexOf("\n", start)).split(" ");
  const later = LATER_SYNTAX.split("\n").map((line) => line.split(" "))
    .findLast(([name, version]) => name === fullName && client.engine.has(version!));
  const list = readSequence((later?.slice(2) ?? rest).join(" ").match(WORD) ?? []);
  const complexity = complexityOf(command);
  const fields = Object.entries({
    summary,
    ...since !== undefined && { since },
    group,
    complexity,
  });
  client.bulk(fullName);
  client.map(fields.length + Number(list.length > 0) + Number(children !== undefined));
  for (const text of fields.flat()) client.bulk(text);
  if (list.length > 0) describeArguments(client, list);
  if (children === undefined) return;
  client.bulk("subcommands");
  client.map(children.size);
  for (const child of children.values()) describeDocs(client, child);
}
