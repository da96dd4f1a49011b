/** The database and the key of the tokens, as the environment names them. */
import { type Database, open } from "@groundwork/std/orm";
import process from "node:process";

/** Reads a variable that the service cannot start without. */
export function variable(name: string): string {
  const value = process.env[name];
  if (!value) throw new Error(`Cannot start: set ${name}`);
  return value;
}

export const db: Database = open(variable("DATABASE_URL"), {
  maxConnections: 10,
  timeoutMs: 5_000,
});
export const tokens = { algorithm: "HS256", key: variable("JWT_SECRET") } as const;
