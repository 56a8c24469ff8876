// The addresses of all processes: twelve ports in a row, from PORT on.
const first = Number(process.env.PORT ?? 8200);
const addresses = (offset, count) => Array.from({ length: count }, (_, at) => `127.0.0.1:${first + offset + at}`);

export const WORKERS = addresses(0, 2);
export const [OUTSIDE] = addresses(2, 1);
// Each member has a port for pages, one for workers, and one for the other members.
export const PUBLIC = addresses(3, 3);
export const PRIVATE = addresses(6, 3);
export const MEMBERS = Object.fromEntries(addresses(9, 3).map((address, at) => [at + 1, address]));

export const urlOf = (address) => `http://${address}`;
export const listen = (server, address) => server.listen(Number(address.split(":")[1]), "127.0.0.1");
