import { Hedge } from '#client/transport/hedge';

/** For tests that count or script a client's requests, to which a busy machine adds probes and copies. */
export function withoutFailoverPolicy(): void {
  let spy: jest.SpyInstance;
  afterEach(() => spy.mockRestore());
  beforeEach(() => {
    spy = jest.spyOn(Hedge.prototype, 'since', 'get').mockImplementation(() => performance.now());
  });
}
