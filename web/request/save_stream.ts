import { absolutePath, dirname, join, renamePatiently } from "../../_internal/disk/file_names.ts";

/** Writes an upload to a file. One that breaks off neither leaves half a file nor destroys the old one. */
export async function saveStream(
  body: ReadableStream<Uint8Array>,
  path: string | URL,
  overwrite = false,
): Promise<void> {
  const target = absolutePath(path);
  const written = overwrite ? join(dirname(target), `.${crypto.randomUUID()}.part`) : target;
  const mode = await Deno.stat(target).then(({ mode }) => mode, () => null) ?? 0o666;
  const file = await Deno.open(written, { write: true, createNew: true, mode });

  try {
    await body.pipeTo(file.writable);
    if (written !== target) renamePatiently(() => Deno.renameSync(written, target));
  } catch (error) {
    await Deno.remove(written);
    throw error;
  }
}
