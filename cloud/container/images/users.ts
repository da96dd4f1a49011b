/** Looks up `user[:group]` in an image's own `/etc/passwd` and `/etc/group`. */
import { ContainerError } from "../container_error.ts";
import type { RootFolder } from "../linux/root_folder.ts";

export interface User {
  uid: number;
  gid: number;
  additionalGids: number[];
}

export function resolveUser(
  root: RootFolder,
  text: string,
  extraGroups: readonly string[] = [],
): User {
  const rowsOf = (path: string): string[][] =>
    (root.readText(path) ?? "").split("\n").map((line) => line.split(":")).filter(({ length }) =>
      length >= 3
    );
  const users = rowsOf("/etc/passwd"), groups = rowsOf("/etc/group");
  const idOf = (rows: string[][], name: string, kind: string): number => {
    const id = /^\d+$/.test(name) ? name : rows.find((row) => row[0] === name)?.[2];
    if (id !== undefined && /^\d+$/.test(id) && Number(id) < 2 ** 31) return Number(id);
    throw new ContainerError("invalid", `Cannot find the ${kind} "${name}" in the image`);
  };
  const [user, group] = text.split(":");
  const uid = idOf(users, user || "0", "user");
  const row = users.find((fields) =>
    /\D/.test(user!) ? fields[0] === user : fields[2] === String(uid)
  );
  const gid = idOf(groups, group || (row?.[3] ?? "0"), "group");
  const memberships = group || !row
    ? []
    : groups.filter((fields) => fields[3]?.split(",").includes(row[0]!)).map((fields) =>
      fields[2]!
    );
  return {
    uid,
    gid,
    additionalGids: [
      ...new Set([
        gid,
        ...[...memberships, ...extraGroups].map((name) => idOf(groups, name, "group")),
      ]),
    ],
  };
}
