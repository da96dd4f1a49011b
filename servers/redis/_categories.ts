/** The ACL categories of commands. */
import { FLAG } from "./_flags.ts";

/** All categories, in the order of ACL CAT. */
export const CATEGORIES: readonly string[] =
  `@keyspace @read @write @set @sortedset @list @hash @string @array @bitmap @hyperloglog @geo @stream
  @pubsub @admin @fast @slow @blocking @dangerous @connection @transaction @scripting`.split(/\s+/);

/** The category that a server with JSON adds. */
export const JSON_CATEGORY = "@json";

/** Groups whose category has another name. */
const OF_GROUP: Record<string, string> = {
  "sorted-set": "@sortedset",
  generic: "@keyspace",
  transactions: "@transaction",
};

/** Commands that have other categories than that of their group. */
const EXCEPTIONS: [RegExp, string[]][] = [
  [/^(?:command\b.*|asking|readonly|readwrite|wait|waitaof)$/, ["@connection"]],
  [/^(?:lastsave|role)$/, ["@admin"]],
  [/^sort(?:_ro)?$/, ["@set", "@sortedset", "@list"]],
  [/^(?:client|function|object|pubsub|pubsub\|help|script|xgroup|xinfo)$/, []],
];

/** Shared by all servers of a process, since finding them takes half of the time of a start. */
const known = new Map<string, string[]>();

/** The categories of a command. */
export function categoriesOf(fullName: string, group: string, flags: number): string[] {
  const key = `${fullName} ${group} ${flags}`;
  if (!known.has(key)) known.set(key, findCategories(fullName, group, flags));
  return known.get(key)!;
}

function findCategories(fullName: string, group: string, flags: number): string[] {
  // The commands of a module are neither fast nor slow.
  if (group === "module") return [flags & FLAG.write ? "@write" : "@read", JSON_CATEGORY];
  const found = [
    ...EXCEPTIONS.find(([names]) => names.test(fullName))?.[1] ?? [OF_GROUP[group] ?? `@${group}`],
    flags & FLAG.fast ? "@fast" : "@slow",
  ];
  if (flags & FLAG.write) found.push("@write");
  if (flags & FLAG.readonly && group !== "scripting") found.push("@read");
  if (flags & FLAG.admin) found.push("@admin");
  if (flags & FLAG.dangerous) found.push("@dangerous");
  if (flags & FLAG.blocking) found.push("@blocking");
  return CATEGORIES.filter((category) => found.includes(category));
}
