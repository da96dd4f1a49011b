/**
 * `files`, beside an unpacked layer's `diff`: a line `SIZE "PATH"` for each regular file. It shows which of them have
 * been deleted or cut since. Without its last line, `end`, it claims nothing.
 */
import * as fs from "node:fs";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { readChunks } from "../_streams.ts";

const END = "end", BATCH_CHARACTERS = 65_536, FILES_PER_LOOK = 100;

export async function writeListing(layer: string): Promise<void> {
  const waiting = [""], listing = `${layer}/files`;
  let text = "";
  fs.writeFileSync(listing, "");
  for (let path; (path = waiting.pop()) !== undefined; await turnIfDue(FILES_PER_LOOK)) {
    const { isDirectory, isFile, size } = Deno.lstatSync(`${layer}/diff${path}`);
    if (isFile) text += `${size} ${JSON.stringify(path)}\n`;
    for (const { name } of isDirectory ? Deno.readDirSync(`${layer}/diff${path}`) : []) {
      waiting.push(`${path}/${name}`);
    }
    if (text.length < BATCH_CHARACTERS) continue;
    fs.appendFileSync(listing, text);
    text = "";
  }
  fs.appendFileSync(listing, text + END);
}

/** Returns the paths of the files that are missing or short, or nothing if the layer has no whole listing. */
export async function lostFiles(layer: string): Promise<string[] | undefined> {
  if (!fs.existsSync(`${layer}/files`)) return undefined;
  const lost: string[] = [], decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of readChunks(`${layer}/files`)) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop()!;
    for (const line of lines) {
      const path: string = JSON.parse(line.slice(line.indexOf(" ")));
      if (sizeOf(`${layer}/diff${path}`) < Number.parseInt(line)) lost.push(path);
    }
    await turnIfDue(1);
  }
  return rest === END ? lost : undefined;
}

function sizeOf(path: string): number {
  try {
    return Deno.lstatSync(path).size;
  } catch {
    return -1;
  }
}
