// Seven ports in a row, from PORT on. Each member has one for its site, and one for the other members.
const address = (offset) => `127.0.0.1:${Number(process.env.PORT ?? 8200) + offset}`;

export const SITES = [0, 1, 2].map((at) => `http://${address(at)}`);
export const MEMBERS = { 1: address(3), 2: address(4), 3: address(5) };
export const OUTSIDE = `http://${address(6)}`;
export const listen = (server, url) => server.listen(new URL(url).port, "127.0.0.1");
