/** The ids of a new user namespace. */

import { AT, raw, readFile, writeControl } from "./sys.ts";

export interface IdMapping {
  containerID: number;
  hostID: number;
  size: number;
}

function runMapper(kind: "uid" | "gid", pid: number, lines: readonly string[]): void {
  const args = [String(pid), ...lines.flatMap((line) => line.split(" "))];
  const { success, stderr } = new Deno.Command(`new${kind}map`, { args }).outputSync();
  if (!success) throw new Error(`Cannot map ids: ${new TextDecoder().decode(stderr).trim()}`);
}

/** Writes a process's maps: directly as root or for one's own id, otherwise by `newuidmap`. */
export function writeIdMaps(
  pid: number,
  maps: Record<"uid" | "gid", readonly IdMapping[]>,
): void {
  const isRoot = raw("geteuid") === 0;
  for (const kind of ["uid", "gid"] as const) {
    const lines = maps[kind].map(({ containerID, hostID, size }) =>
      `${containerID} ${hostID} ${size}`
    );
    const isOwn = lines.length === 1 && lines[0]!.endsWith(` ${raw(`gete${kind}`)} 1`);
    if (!isRoot && isOwn && kind === "gid") writeControl(`/proc/${pid}/setgroups`, "deny");
    if (isRoot || isOwn) writeControl(`/proc/${pid}/${kind}_map`, lines.join("\n"));
    else runMapper(kind, pid, lines);
  }
}

/** Maps root to this user, and the ids from 1 on to those of `/etc/subuid` if they can be used. */
export function rootlessMaps(): Record<"uid" | "gid", IdMapping[]> {
  const folders = (Deno.env.get("PATH") ?? "").split(":");
  const mapOf = (kind: "uid" | "gid"): IdMapping[] => {
    const own = { containerID: 0, hostID: raw(`gete${kind}`), size: 1 };
    if (!folders.some((folder) => raw("faccessat", AT.CWD, `${folder}/new${kind}map`, 1) === 0)) {
      return [own];
    }
    const range = (readFile(`/etc/sub${kind}`) ?? "").split("\n").map((line) => line.split(":"))
      .find(([owner]) => owner && (owner === String(raw("geteuid")) || owner === userName()));
    return range
      ? [own, { containerID: 1, hostID: Number(range[1]), size: Number(range[2]) }]
      : [own];
  };
  return { uid: mapOf("uid"), gid: mapOf("gid") };
}

function userName(): string | undefined {
  const rows = (readFile("/etc/passwd") ?? "").split("\n").map((line) => line.split(":"));
  return rows.find((fields) => fields[2] === String(raw("geteuid")))?.[0] ?? Deno.env.get("USER");
}

/** Whether this process's user namespace has only one user, so that files have no other owners. */
export function hasOneId(): boolean {
  return /^\s*\d+\s+\d+\s+1\s*$/.test(readFile("/proc/self/uid_map") ?? "");
}
