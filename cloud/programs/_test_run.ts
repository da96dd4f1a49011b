import { execute } from "./execute.ts";
import type { Guest, Streams } from "./guest.ts";

export interface Outcome {
  stdout: string;
  stderr: string;
  code: number;
}

/** Runs a command, or a script for bash, in a container that by default has nothing. */
export async function run(
  command: string | string[],
  guest: Partial<Guest> = {},
  streams: Partial<Streams> = {},
): Promise<Outcome> {
  const output = { stdout: "", stderr: "" };
  const collect = (name: keyof typeof output) => {
    const decoder = new TextDecoder();
    return (bytes: Uint8Array) => void (output[name] += decoder.decode(bytes, { stream: true }));
  };
  const code = await execute(
    typeof command === "string" ? ["bash", "-c", command] : command,
    {
      env: {},
      workingDir: "/tmp",
      ports: [],
      pathOf: () => undefined,
      resolve: () => undefined,
      ...guest,
    },
    { stdout: collect("stdout"), stderr: collect("stderr"), ...streams },
  );
  return { ...output, code };
}
