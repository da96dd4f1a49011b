/**
 * A chat server that speaks gRPC.
 *
 * Usage: `deno task chat-server`
 *
 * @internal
 * @module
 */
import {
  readArguments,
  readPort,
  readSize,
  runCommand,
  VERSION,
} from "../../../_internal/cli/command_line.ts";
import { onStopSignal } from "../../../_internal/platform.ts";
import { GrpcServer, HealthImplementation, ReflectionService } from "../../grpc/mod.ts";
import { ChatRooms } from "./chat_rooms.ts";

const USAGE = `Run a chat server that speaks gRPC.

Usage:
  chat-server [options]

Options:
  --port <number>        Port to listen on; 0 for any.                  [default: 50051]
  --host <address>       Address to listen on; 0.0.0.0 lets others in.  [default: 127.0.0.1]
  --uploads <folder>     Where files go that people send.               [default: uploads]
  --max-upload <size>    The largest file, such as 10mb.                [default: 100mb]
  -h, --help             Show this.

Permissions: --allow-net --allow-read --allow-write
`;

/** Runs the server until it is stopped; returns the exit code. */
export async function main(args: readonly string[], signal?: AbortSignal): Promise<number> {
  return await runCommand(async () => {
    const parsed = readArguments(args, {
      text: ["port", "host", "uploads", "max-upload"],
      words: [0, 0],
    });
    if (typeof parsed === "string") {
      console.log(parsed === "help" ? USAGE : VERSION);
      return 0;
    }
    const { port, host, uploads } = parsed.text;
    const maxUploadBytes = readSize("max-upload", parsed.text["max-upload"]);
    const server = new GrpcServer();
    await new ChatRooms({
      ...(uploads === undefined ? {} : { uploads }),
      ...(maxUploadBytes === undefined ? {} : { maxUploadBytes }),
    }).addToServer(server);
    new HealthImplementation({ "": "SERVING" }).addToServer(server);
    new ReflectionService().addToServer(server);
    await server.start({
      port: readPort("port", port) ?? 50_051,
      ...(host === undefined ? {} : { hostname: host }),
    });
    console.log(`gRPC server listening on :${server.port}`);
    await new Promise<void>((resolve) => {
      const listening = onStopSignal(() => resolve());
      signal?.addEventListener("abort", () => {
        listening[Symbol.dispose]();
        resolve();
      });
    });
    await server.close();
    return 0;
  });
}

if (import.meta.main) Deno.exit(await main(Deno.args));
