const LOOPBACK = /^(localhost|127(\.\d+){3}|::1|\[::1\])(:\d+)?$/i

/** Whether HOST or HOST:PORT names the loopback interface. */
export const isLoopback = (host: string | undefined): boolean => LOOPBACK.test(host ?? '')
