/** The table of the `JSON.*` commands. */
import { type CommandRow, ONE_KEY, SECOND_KEY } from "../commands/caller.ts";
import * as change from "./change.ts";
import * as read from "./read.ts";
import * as write from "./write.ts";

/** The commands of RedisJSON. */
export const JSON_COMMANDS: readonly CommandRow[] = [
  ["json.get", -2, "r", ONE_KEY, read.get, "Values at paths, as JSON"],
  ["json.mget", -3, "r", [1, -2, 1], read.mget, "Values at one path in several keys"],
  ["json.type", -2, "r", ONE_KEY, read.type, "Types of values"],
  ["json.resp", -2, "r", ONE_KEY, read.resp, "Values as nested replies"],
  ["json.strlen", -2, "r", ONE_KEY, read.strlen, "Lengths of strings"],
  ["json.arrlen", -2, "r", ONE_KEY, read.arrlen, "Lengths of arrays"],
  ["json.arrindex", -4, "r", ONE_KEY, read.arrindex, "Finds a value in arrays"],
  ["json.objlen", -2, "r", ONE_KEY, read.objlen, "Numbers of members of objects"],
  ["json.objkeys", -2, "r", ONE_KEY, read.objkeys, "Names of the members of objects"],
  ["json.debug", -2, "r", SECOND_KEY, read.debug, "Estimated memory of values"],
  ["json.set", -4, "wm", ONE_KEY, write.set, "Sets the values at a path"],
  ["json.mset", -4, "wm", [1, -1, 3], write.mset, "Sets values in several keys"],
  ["json.merge", -4, "wm", ONE_KEY, write.merge, "Applies a merge patch"],
  ["json.del", -2, "w", ONE_KEY, write.del, "Deletes values"],
  ["json.forget", -2, "w", ONE_KEY, write.del, "Deletes values"],
  ["json.clear", -2, "w", ONE_KEY, write.clear, "Empties containers and sets numbers to 0"],
  ["json.numincrby", -4, "w", ONE_KEY, change.numincrby, "Adds to numbers"],
  ["json.nummultby", -4, "w", ONE_KEY, change.nummultby, "Multiplies numbers"],
  ["json.numpowby", -4, "w", ONE_KEY, change.numpowby, "Raises numbers to a power"],
  ["json.toggle", -3, "wm", ONE_KEY, change.toggle, "Inverts booleans"],
  ["json.strappend", -3, "wm", ONE_KEY, change.strappend, "Appends to strings"],
  ["json.arrappend", -4, "wm", ONE_KEY, change.arrappend, "Appends to arrays"],
  ["json.arrinsert", -5, "wm", ONE_KEY, change.arrinsert, "Inserts into arrays"],
  ["json.arrpop", -2, "w", ONE_KEY, change.arrpop, "Removes and returns an item of arrays"],
  ["json.arrtrim", -5, "w", ONE_KEY, change.arrtrim, "Keeps a range of arrays"],
];
