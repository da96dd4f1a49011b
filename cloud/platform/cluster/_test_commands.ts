/** The platform's command line, and an application to deploy with it. */
import * as fs from "node:fs";
import { denoArguments } from "../../stack/internal.ts";

export const FREE_PORTS: readonly string[] = ["--port=0", "--etcd-port=0", "--http-port=0"];

export interface Outcome {
  code: number;
  /** Both outputs. */
  text: string;
}

export async function execute([program, ...args]: readonly string[]): Promise<Outcome> {
  const { code, stdout, stderr } = await new Deno.Command(program!, {
    args,
    env: { NO_COLOR: "1" },
  })
    .output();
  return { code, text: new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr) };
}

/** Runs a program that must succeed, and returns its output. */
export async function output(...command: string[]): Promise<string> {
  const { code, text } = await execute(command);
  if (code === 0) return text;
  throw new Error(`${command.join(" ")} exited with ${code}: ${text}`);
}

export const CLI: readonly string[] = [Deno.execPath(), ...denoArguments("cloud/platform")];

/** Writes an application that responds with its name, process ID and secret, and returns the arguments of `deploy` for it. */
export function writeApplication(folder: string): string[] {
  fs.mkdirSync(folder);
  fs.writeFileSync(
    `${folder}/main.js`,
    `const { PORT, INSTANCE, HOST, SECRETS_DIR } = Deno.env.toObject();
    const greeting = await Deno.readTextFile(SECRETS_DIR + "/greeting").catch(() => "");
    Deno.serve({ hostname: HOST, port: +PORT }, () => Response.json([INSTANCE, Deno.pid, greeting]));`,
  );
  return ["--dir", folder, "--", Deno.execPath(), "run", "-A", "main.js"];
}
