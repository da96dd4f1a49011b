/** Goes up whenever a connection of this process learns that a schema has changed. */
let schemaVersion = 0;

/** Makes all connections parse their statements again. */
export function noteSchemaChange(): void {
  schemaVersion++;
}

/** Returns a number that differs after each {@linkcode noteSchemaChange}. */
export function currentSchemaVersion(): number {
  return schemaVersion;
}
