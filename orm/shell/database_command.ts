/** Commands whose errors from the database end with their code. */
import { command } from "../../_internal/cli/commands.ts";
import { DatabaseError } from "../errors.ts";

/** Returns a function that defines such a command. `describe` words an error. */
export function withErrorCodes(describe: (error: DatabaseError) => string): typeof command {
  return (definition) =>
    command({
      ...definition,
      async run(given, context) {
        try {
          return await definition.run(given, context);
        } catch (error) {
          if (!(error instanceof DatabaseError)) throw error;
          throw new Error(`${describe(error)} (${error.code})`, { cause: error });
        }
      },
    });
}
