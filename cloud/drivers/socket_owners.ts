/** This machine's TCP sockets and their processes, as Linux's `/proc` shows them. Other systems show none. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";

/** The columns of `/proc/net/tcp`. */
const COLUMN = { local: 1, remote: 2, state: 3, inode: 9 } as const;
const LISTENING = "0A";

/** A TCP socket. */
export interface SocketRow {
  readonly localPort: number;
  readonly remotePort: number;
  readonly isListening: boolean;
  readonly inode: string;
}

/** A process may end, or belong to another user. */
function orElse<Result>(read: () => Result, fallback: Result): Result {
  try {
    return read();
  } catch {
    return fallback;
  }
}

/** Returns the text of a file below `/proc`, which is empty if that cannot be read. */
export function readProc(path: string): string {
  return orElse(() => readFileSync(`/proc/${path}`, "utf8"), "");
}

export function listSockets(): SocketRow[] {
  const portOf = (address = ""): number => parseInt(address.split(":")[1] ?? "", 16);
  const lines = ["tcp", "tcp6"].flatMap((name) => readProc(`net/${name}`).split("\n").slice(1, -1));

  return lines.map((line) => line.trim().split(/\s+/)).map((columns) => ({
    localPort: portOf(columns[COLUMN.local]),
    remotePort: portOf(columns[COLUMN.remote]),
    isListening: columns[COLUMN.state] === LISTENING,
    inode: columns[COLUMN.inode] ?? "",
  }));
}

function listOpenFiles(pid: number | "self"): string[] {
  return orElse(() => readdirSync(`/proc/${pid}/fd`), [])
    .map((fd) => orElse(() => readlinkSync(`/proc/${pid}/fd/${fd}`), ""));
}

/** Returns the sockets of this process. */
export function listOwnSockets(): SocketRow[] {
  const files = new Set(listOpenFiles("self"));
  return listSockets().filter(({ inode }) => files.has(`socket:[${inode}]`));
}

/** Returns the ID of a socket's process, unless that is another user's. */
export function findHolder({ inode }: SocketRow): number | undefined {
  // Clients are young processes, which mostly have the highest IDs.
  const pids = readdirSync("/proc").map(Number).filter(Boolean).sort((a, b) => b - a);
  return pids.find((pid) => listOpenFiles(pid).includes(`socket:[${inode}]`));
}

/** Returns the ID of the process that listens on a port, if we can see it. */
export function findListener(port: number): number | undefined {
  const socket = listSockets().find((row) => row.isListening && row.localPort === port);
  return socket && findHolder(socket);
}
