/** The machine's processes: from `/proc` on Linux, PowerShell on Windows, and `ps` elsewhere. */
import { execFile } from "node:child_process";
import process from "node:process";
import type { Sample } from "./driver.ts";
import { namesIn, textOf } from "./files.ts";

export interface ProcessRow extends Sample {
  pid: number;
  parent: number;
  group: number;
}

/** Linux reports times in these units whatever its timer's rate. */
const TICK_MS = 10;

export function outputOf(program: string, ...args: string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { maxBuffer: 64 << 20, timeout: 20_000, windowsHide: true };
    execFile(program, args, options, (error, text) => error ? reject(error) : resolve(text));
  });
}

async function linesOf(psArguments: string[], windowsFields: string): Promise<string[]> {
  const script = `Get-CimInstance Win32_Process | % { (${windowsFields}) -join ' ' }`;
  const text = process.platform === "win32"
    ? await outputOf("powershell.exe", "-NoProfile", "-Command", script)
    : await outputOf("/bin/ps", ...psArguments);
  return text.split("\n").map((line) => line.trim()).filter((line) => line !== "");
}

const linuxPids = (): number[] => namesIn("/proc").map(Number).filter((pid) => pid > 0);

function linuxRow(pid: number): ProcessRow {
  const text = textOf(`/proc/${pid}/stat`);
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ").map(Number);
  return {
    pid,
    parent: fields[1]!,
    group: fields[2]!,
    cpuMs: fields.slice(11, 15).reduce((sum, ticks) => sum + ticks, 0) * TICK_MS,
    // Without the pages of files, which replicas share and the system can drop. Only few rows are asked for it.
    get memoryBytes() {
      const sizes = [...textOf(`/proc/${pid}/status`).matchAll(/^Rss(?:Anon|Shmem):\s*(\d+)/gm)];
      return sizes.reduce((sum, [, kib]) => sum + Number(kib), 0) * 1_024;
    },
  };
}

export async function processTable(): Promise<ProcessRow[]> {
  if (process.platform === "linux") return linuxPids().map(linuxRow);
  const lines = await linesOf(
    ["-axo", "pid=,ppid=,pgid=,rss=,time="],
    "$_.ProcessId, $_.ParentProcessId, 0, [long]($_.WorkingSetSize / 1024), " +
      "[long](($_.UserModeTime + $_.KernelModeTime) / 1e7)",
  );
  return lines.map((line) => {
    const [pid, parent, group, kib, time = ""] = line.split(/\s+/);
    const seconds = time.split(":").reduce((sum, part) => sum * 60 + Number(part), 0);
    const usage = { memoryBytes: Number(kib) * 1_024, cpuMs: seconds * 1_000 };
    return { pid: Number(pid), parent: Number(parent), group: Number(group), ...usage };
  });
}

/** Returns a process group with all that descends from it. */
export function familyOf(table: readonly ProcessRow[], leader: number): ProcessRow[] {
  const children = Map.groupBy(table, ({ parent }) => parent);
  const family = new Set(table.filter(({ pid, group }) => pid === leader || group === leader));
  for (const { pid } of family) for (const child of children.get(pid) ?? []) family.add(child);
  return [...family];
}

/**
 * Finds the living processes that have a run's random mark in their arguments or environment. That tells a reused
 * process ID from ours, and finds children that have left the process group.
 */
export async function markedWith(mark: string, only?: number): Promise<number[]> {
  if (process.platform === "linux") {
    return (only ? [only] : linuxPids()).filter((pid) =>
      textOf(`/proc/${pid}/environ`).includes(mark)
    );
  }
  const lines = await linesOf(["-axwwE", "-o", "pid=,command="], "$_.ProcessId, $_.CommandLine");
  return lines.filter((line) => line.includes(mark)).map((line) => Number.parseInt(line))
    .filter((pid) => !only || pid === only);
}

/** Signals a process, or with a negative ID a group, and tells whether there was one. */
export function send(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
