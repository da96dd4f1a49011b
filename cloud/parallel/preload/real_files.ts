/**
 * The file system as it was before any test ran. Tests replace the members of `fs`, and mock-fs those of
 * the binding below it.
 */
import fs from "node:fs";

type Binding = Record<string, unknown>;

/** Hosts use this module too. They may run where there is no such binding, and no test either. */
function findBinding(): Binding {
  const { process } = globalThis;
  if (process.versions["deno"] || process.versions["bun"]) return {};
  // The permission model refuses it, also to mock-fs.
  if (process.permission !== undefined) return {};

  // Under --pending-deprecation, the user would get a warning or an error that is not theirs.
  const noDeprecation = Reflect.get(process, "noDeprecation");
  Reflect.set(process, "noDeprecation", true);
  const binding = (process as unknown as { binding(name: string): Binding }).binding("fs");
  Reflect.set(process, "noDeprecation", noDeprecation);
  return binding;
}

const binding = findBinding();
const realMethods = Object.entries(binding).filter(([, value]) => typeof value === "function");

/** Tells whether a test has put a mock between `fs` and the disk. */
export function areFilesMocked(): boolean {
  return realMethods.some(([name, method]) => binding[name] !== method);
}

function real<Run extends (...args: never[]) => unknown>(run: Run): Run {
  return ((...args) => {
    const replaced = realMethods.filter(([name, method]) => binding[name] !== method);
    const mocks = Object.fromEntries(replaced.map(([name]) => [name, binding[name]]));
    Object.assign(binding, Object.fromEntries(replaced));
    try {
      return run(...args);
    } finally {
      Object.assign(binding, mocks);
    }
  }) as Run;
}

export const accessSync: typeof fs.accessSync = real(fs.accessSync);
export const appendFileSync: typeof fs.appendFileSync = real(fs.appendFileSync);
export const closeSync: typeof fs.closeSync = real(fs.closeSync);
export const existsSync: typeof fs.existsSync = real(fs.existsSync);
export const linkSync: typeof fs.linkSync = real(fs.linkSync);
export const mkdtempSync: typeof fs.mkdtempSync = real(fs.mkdtempSync);
export const openSync: typeof fs.openSync = real(fs.openSync);
export const readdirSync: typeof fs.readdirSync = real(fs.readdirSync);
export const readFileSync: typeof fs.readFileSync = real(fs.readFileSync);
export const renameSync: typeof fs.renameSync = real(fs.renameSync);
export const rmSync: typeof fs.rmSync = real(fs.rmSync);
export const statSync: typeof fs.statSync = real(fs.statSync);
export const unlinkSync: typeof fs.unlinkSync = real(fs.unlinkSync);
export const writeFileSync: typeof fs.writeFileSync = real(fs.writeFileSync);
export const writeSync: typeof fs.writeSync = real(fs.writeSync);
