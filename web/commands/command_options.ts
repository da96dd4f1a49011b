import { UsageError } from "../../_internal/cli/command_line.ts";

/** Constructs something from options; what the library refuses there is a mistake in the arguments. */
export function asUsage<Result>(construct: () => Result): Result {
  try {
    return construct();
  } catch (error) {
    throw new UsageError((error as Error).message, { cause: error });
  }
}
