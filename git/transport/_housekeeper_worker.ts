/** Runs the parts of `git gc` that lock no ref: pushes go on, and the thread can be ended at any time. */
import { decodeText } from "../_bytes.ts";
import { Cli } from "../commands/_cli.ts";
import { run as prune } from "../commands/prune.ts";
import { run as repack } from "../commands/repack.ts";
import { Repository } from "../repository.ts";
import type { PackRequest } from "./_housekeeper.ts";

const thread = self as unknown as Pick<Worker, "onmessage" | "postMessage">;

// Not through `main()`: it sets variables and the working directory, which all threads share.
thread.onmessage = ({ data: { gitDirectory, expiry } }: MessageEvent<PackRequest>) => {
  const cli = new Cli({ overrides: [], noPager: true, paginate: false });
  cli.adopt(Repository.open(decodeText(gitDirectory)));
  let code: number;
  try {
    code = repack(cli, ["-A", "-d", "-l", "-q"]);
    cli.reopen();
    code ||= prune(cli, ["--expire", expiry]);
  } finally {
    cli.close();
  }
  thread.postMessage(code);
};
