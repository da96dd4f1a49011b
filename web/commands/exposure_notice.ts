/** The notice that tells a user what a server on all addresses exposes, and to whom. */

/** The addresses of this machine in its networks, as far as this program may know them. */
export function networkAddresses(): string[] {
  const { state } = Deno.permissions.querySync({ name: "sys", kind: "networkInterfaces" });
  if (state !== "granted") return [];
  return Deno.networkInterfaces()
    .filter(({ family, address }) => family === "IPv4" && !address.startsWith("127."))
    .map(({ address }) => address);
}

/** Lines for the operator: the default of the command is open to the network. */
export function describeReach(
  url: string,
  addresses: readonly string[],
  { root, dotfiles, password }: { root: string; dotfiles: boolean; password?: string },
): string {
  const urls = [url, ...addresses.map((address) => url.replace("localhost", address))];
  const readers = `Whoever reaches this machine${password ? " and has the password" : ""}`;
  return `  ${urls.join("\n  ")}\n` +
    `${readers} can read ${Deno.realPathSync(root)}, names with a dot ` +
    `${dotfiles ? "included" : "left out"}; --host 127.0.0.1 keeps it to yourself.`;
}
