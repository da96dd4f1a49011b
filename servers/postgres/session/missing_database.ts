// The error for a folder that has no database. Users often name the folder around one, such as that
// of a stack or of a Compose service.
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { SqlError } from "../sql_error.ts";

/** A mounted folder of a Compose service has its database three levels down. */
const MAX_DEPTH = 3;

function findDatabases(folder: string, depth: number): string[] {
  let entries;
  try {
    entries = readdirSync(folder, { withFileTypes: true });
  } catch {
    // It is a file, or another user's.
    return [];
  }
  if (entries.some(({ name }) => name.endsWith(".pages"))) return [folder];
  if (depth === MAX_DEPTH) return [];
  return entries.filter((entry) => entry.isDirectory())
    .flatMap(({ name }) => findDatabases(join(folder, name), depth + 1));
}

export function nothingToRepair(path: string): SqlError {
  const inside = findDatabases(path, 0).filter((folder) => folder !== path);
  const reason = existsSync(path) ? "it holds no SQL database" : "there is no such folder";
  const advice = inside.length > 0 ? `. Name the one inside it: ${inside.join(" or ")}` : "";
  return new SqlError("55000", `cannot repair "${path}": ${reason}${advice}`);
}
