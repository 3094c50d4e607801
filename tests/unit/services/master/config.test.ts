import { readMasterSettings } from '#master/config';
import { ConfigError, type Environment } from '#process/settings';
import { isPromotable, readPromotableSettings } from '#promotable/config';

const MEBIBYTE = 2 ** 20;

function faultsOf(environment: Environment): readonly string[] {
  try {
    readMasterSettings(environment);
    return [];
  } catch (error) {
    if (error instanceof ConfigError) return error.faults.map(({ variable, message }) => `${variable} ${message}`);
    throw error;
  }
}

describe.each(['0.0.0.0', '::', '192.0.2.7', 'log.example', '127.0.0.1.example'])('a node on %s', (HTTP_HOST) => {
  it.each([{}, { API_TOKEN: '' }, { ALLOW_ANONYMOUS: 'false' }, { CORS_ORIGINS: '*' }])(
    'is refused with %j',
    (more) => {
      const fault = expect.stringMatching(/^HTTP_HOST .*API_TOKEN, APPEND_TOKEN or READ_TOKEN.*ALLOW_ANONYMOUS=true/);
      expect(faultsOf({ HTTP_HOST, ...more })).toEqual([fault]);
    },
  );

  it.each(['API_TOKEN', 'APPEND_TOKEN', 'READ_TOKEN', 'ALLOW_ANONYMOUS'])('starts with %s', (variable) => {
    expect(faultsOf({ HTTP_HOST, [variable]: 'true' })).toEqual([]);
  });

  it('is told about a misspelt token', () => {
    expect(faultsOf({ HTTP_HOST, API_TOKN: 'secret' })[1]).toBe('API_TOKN is not a setting; did you mean API_TOKEN?');
  });

  it('keeps its token, and refuses an unfilled one, in spite of ALLOW_ANONYMOUS', () => {
    const open = { HTTP_HOST, ALLOW_ANONYMOUS: 'true' };
    expect(readMasterSettings({ ...open, API_TOKEN: 'secret' }).http.tokens).toHaveLength(1);
    expect(faultsOf({ ...open, API_TOKEN: '$API_TOKEN' })).toEqual([expect.stringMatching(/^API_TOKEN .*unfilled/)]);
  });
});

describe('the settings of a master', () => {
  it('need nothing to be set', () => {
    expect(readMasterSettings({})).toEqual({
      nodeId: 'master',
      logLevel: 'info',
      logsReplication: false,
      http: {
        host: '127.0.0.1',
        port: 8000,
        publicUrl: null,
        bodyBytesMax: 16 * MEBIBYTE,
        tokens: [],
        allowedHosts: [],
        corsOrigins: [],
        forwardsToMaster: false,
        certificate: null,
        limits: {
          readersMax: 1_000,
          waitMsMax: 3_600_000,
          stalledMs: 10_000,
          seqGraceMs: 1_500,
        },
      },
      broker: {
        urls: ['amqp://guest:guest@127.0.0.1:5672'],
        heartbeatS: 5,
        connections: 2,
        managementUrl: null,
        managementPublicUrl: null,
        caFile: null,
        urlsFile: null,
      },
      controlUrl: null,
      peerUrls: {},
      logName: 'rlog',
      logId: 'auto',
      promotable: false,
      store: { kind: 'disk', directory: './data/master' },
      diskFreeBytesMin: 256 * MEBIBYTE,
      heartbeatIntervalMs: 500,
      gapTimeoutMs: 200,
      watchedConsumers: [],
      misspelt: [],
      warnings: [],
      secondaries: [],
      openMembership: false,
      defaultWriteConcern: 'all',
      quorumAppend: true,
      standby: false,
      suspectAfterMs: 1500,
      unhealthyAfterMs: 3000,
      messageBytesMax: MEBIBYTE,
      inFlightBytesMax: 64 * MEBIBYTE,
      historyEntries: 10_000,
      retention: null,
      scrubBytesPerSecond: 4 * 2 ** 20,
      scrubIntervalMs: 3_600_000,
      queueType: 'classic',
      queueBytesMax: 256 * MEBIBYTE,
      appendQueue: false,
      committedStream: null,
    });
  });

  it('are what the environment says', () => {
    const settings = readMasterSettings({
      NODE_ID: 'm-1',
      SECONDARIES: 'a, b,c',
      DEFAULT_W: '4',
      AMQP_URL: 'amqp://u:p@one:5672/v,amqps://two',
      PUBLIC_URL: 'http://m.example:80/',
      QUORUM_APPEND: 'false',
      QUEUE_TYPE: 'quorum',
      COMMITTED_STREAM: 'true',
      COMMITTED_STREAM_MAX_AGE: '7D',
      DELAY_MS: 'ignored',
    });
    expect(settings).toMatchObject({
      secondaries: ['a', 'b', 'c'],
      defaultWriteConcern: 4,
      broker: { urls: ['amqp://u:p@one:5672/v', 'amqps://two'] },
      http: { publicUrl: 'http://m.example:80' },
      store: { kind: 'disk', directory: './data/m-1' },
      quorumAppend: false,
      queueType: 'quorum',
      committedStream: { maxAge: '7D', maxBytes: 10 * 1024 * MEBIBYTE },
    });
    expect(readMasterSettings({ LOG_STORE: 'memory', DATA_DIR: '/x' }).store).toEqual({
      kind: 'memory',
      directory: '/x',
    });
    expect(readMasterSettings({ DATA_DIR: '/x' }).store).toEqual({ kind: 'disk', directory: '/x' });
  });

  it('bound the log', () => {
    const { retention } = readMasterSettings({ RETENTION_AGE: '30D', RETENTION_BYTES: '1000' });
    expect(retention).toEqual({ entries: null, bytes: 1000, ageMs: 30 * 24 * 3_600_000, ids: null });
    expect(readMasterSettings({ RETENTION_AGE: '12h' }).retention?.ageMs).toBe(12 * 3_600_000);
    expect(readMasterSettings({ ID_RETENTION: '5' }).retention).toMatchObject({ entries: null, ids: 5 });
    expect(readMasterSettings({}).retention).toBeNull();
  });

  it('bound the stream of committed entries, unless they say 0', () => {
    const boundOf = (COMMITTED_STREAM_MAX_BYTES: string) =>
      readMasterSettings({ COMMITTED_STREAM: 'true', COMMITTED_STREAM_MAX_BYTES }).committedStream?.maxBytes;
    expect([boundOf('1048576'), boundOf('0')]).toEqual([MEBIBYTE, null]);
  });

  it.each([
    ['secret\n', 'secret'],
    [' \tsecret\r\n', 'secret'],
    ['two words', 'two words'],
  ])('drop white space at the ends of the token %j', (text, token) => {
    expect(readMasterSettings({ API_TOKEN: text }).http.tokens).toEqual([{ right: 'operate', token, file: null }]);
  });

  it('do not show a token that is wrong', () => {
    expect(faultsOf({ API_TOKEN: 'se\ncret' }).join()).not.toContain('cret');
  });

  it('take the URLs of other nodes by their ids', () => {
    const { peerUrls } = readMasterSettings({ PEER_URLS: 'a=http://a:8001/, b=https://b.example/log' });
    expect(peerUrls).toEqual({ a: 'http://a:8001', b: 'https://b.example/log' });
    expect(readMasterSettings({}).peerUrls).toEqual({});
  });

  it('take origins as browsers send them', () => {
    const origins = 'https://App.example:443/, http://localhost:5173,*';
    expect(readMasterSettings({ CORS_ORIGINS: origins }).http.corsOrigins).toEqual([
      'https://app.example',
      'http://localhost:5173',
      '*',
    ]);
  });

  it('drop the line end of a URL', () => {
    expect(readMasterSettings({ PUBLIC_URL: 'http://m.example/\n' }).http.publicUrl).toBe('http://m.example');
  });

  it.each([
    ['SECONDARYS', 'SECONDARIES'],
    ['SECONDARY', 'SECONDARIES'],
    ['secondaries', 'SECONDARIES'],
    ['HEARTBEAT_INTERVALL_MS', 'HEARTBEAT_INTERVAL_MS'],
    ['HTTPPORT', 'HTTP_PORT'],
    ['API_TOKENS', 'API_TOKEN'],
  ])('name the variable %s, which is nearly %s, and start', (variable, meant) => {
    const message = `is not a setting; did you mean ${meant}?`;
    expect(readMasterSettings({ [variable]: 'x' }).misspelt).toEqual([{ variable, message }]);
  });

  it('name it beside the faults that stop the process', () => {
    expect(faultsOf({ NODE_ID: 'a b', SECONDARYS: 'a' })).toHaveLength(2);
  });

  it('say nothing of MAX_READ_BYTES, which earlier releases had', () => {
    expect(readMasterSettings({ MAX_READ_BYTES: '64MiB' }).misspelt).toEqual([]);
  });

  it('say nothing of the variables of others', () => {
    const environment = { DELAY_MS: '1', FAIL_RATE: '0', FAULT_INJECTION: 'true', NODE_ENV: 'test', LOGNAME: 'me' };
    const others = {
      NODE: '/usr/bin/node',
      NODE_VERSION: '20',
      RLOG_TOKEN: 'secret',
      HOSTNAME: 'h',
      http_proxy: 'x',
      PATH: '/bin',
      SECONDARYS: '',
    };
    expect(readMasterSettings({ ...environment, ...others }).misspelt).toEqual([]);
  });

  it('cannot be changed, at any depth', () => {
    const settings = readMasterSettings({ SECONDARIES: 'a' });
    const parts = [
      settings,
      settings.http,
      settings.http.limits,
      settings.broker,
      settings.broker.urls,
      settings.store,
      settings.secondaries,
    ];
    expect(parts.every((part) => Object.isFrozen(part))).toBe(true);
  });

  it.each<[string, Environment]>([
    ['NODE_ID', { NODE_ID: 'a b' }],
    ['NODE_ID', { NODE_ID: 'x'.repeat(65) }],
    ['LOG_NAME', { LOG_NAME: 'a.b' }],
    ['LOG_LEVEL', { LOG_LEVEL: 'loud' }],
    ['LOG_STORE', { LOG_STORE: 'tape' }],
    ['HEARTBEAT_INTERVAL_MS', { HEARTBEAT_INTERVAL_MS: '19' }],
    ['HTTP_HOST', { HTTP_HOST: 'a b' }],
    ['ALLOWED_HOSTS', { ALLOWED_HOSTS: '*' }],
    ['ALLOWED_HOSTS', { ALLOWED_HOSTS: '*.example' }],
    ['ALLOWED_HOSTS', { ALLOWED_HOSTS: '.' }],
    ['ALLOWED_HOSTS', { ALLOWED_HOSTS: 'https://log.example' }],
    ['ALLOWED_HOSTS', { ALLOWED_HOSTS: 'a.example b.example' }],
    ['HTTP_PORT', { HTTP_PORT: '65536' }],
    ['HTTP_PORT', { HTTP_PORT: 'http' }],
    ['PUBLIC_URL', { PUBLIC_URL: 'ftp://x' }],
    ['MANAGEMENT_URL', { MANAGEMENT_URL: 'x' }],
    ['AMQP_URL', { AMQP_URL: 'http://x' }],
    ['AMQP_URL', { AMQP_URL: 'amqp://' }],
    ['AMQP_URL', { AMQP_URL: 'amqp://x,' }],
    ['AMQP_HEARTBEAT_S', { AMQP_HEARTBEAT_S: '0' }],
    ['SECONDARIES', { SECONDARIES: 'a,a' }],
    ['SECONDARIES', { SECONDARIES: 'a,,b' }],
    ['SECONDARIES', { SECONDARIES: 'a,b.c' }],
    ['SECONDARIES', { SECONDARIES: 'a,master' }],
    ['OPEN_MEMBERSHIP', { OPEN_MEMBERSHIP: '1' }],
    ['OPEN_MEMBERSHIP', { OPEN_MEMBERSHIP: 'true' }],
    ['OPEN_MEMBERSHIP', { OPEN_MEMBERSHIP: 'true', LOG_ID: 'auto' }],
    ['OPEN_MEMBERSHIP', { OPEN_MEMBERSHIP: 'true', LOG_STORE: 'memory' }],
    ['LOG_ID', { LOG_ID: 'old' }],
    ['LOG_ID', { LOG_ID: 'AUTO' }],
    ['LOG_ID', { LOG_ID: '60c249b35917a53' }],
    ['LOG_ID', { LOG_ID: '60c249b35917a53d0' }],
    ['LOG_ID', { LOG_ID: '60C249B35917A53D' }],
    ['LOG_ID', { LOG_ID: '60c249b35917a53d/0b1f0b1f0b1f0b1f' }],
    ['LOG_ID', { LOG_ID: 'new', LOG_STORE: 'memory' }],
    ['LOG_ID', { LOG_ID: '60c249b35917a53d', LOG_STORE: 'memory' }],
    ['QUORUM_APPEND', { QUORUM_APPEND: 'no' }],
    ['PROMOTABLE', { PROMOTABLE: 'yes' }],
    ['PROMOTABLE', { PROMOTABLE: 'true', QUORUM_APPEND: 'false' }],
    ['PROMOTABLE', { PROMOTABLE: 'true', STANDBY: 'true' }],
    ['DEFAULT_W', { DEFAULT_W: '0' }],
    ['DEFAULT_W', { DEFAULT_W: 'most' }],
    ['DEFAULT_W', { DEFAULT_W: '3', SECONDARIES: 'a' }],
    ['SUSPECT_AFTER_MS', { HEARTBEAT_INTERVAL_MS: '500', SUSPECT_AFTER_MS: '1000' }],
    ['UNHEALTHY_AFTER_MS', { SUSPECT_AFTER_MS: '3000', UNHEALTHY_AFTER_MS: '3000' }],
    ['UNHEALTHY_AFTER_MS', { HEARTBEAT_INTERVAL_MS: '1000', UNHEALTHY_AFTER_MS: '3000' }],
    ['GAP_TIMEOUT_MS', { GAP_TIMEOUT_MS: '0' }],
    ['MAX_MESSAGE_BYTES', { MAX_MESSAGE_BYTES: '0' }],
    ['MAX_MESSAGE_BYTES', { MAX_MESSAGE_BYTES: '2621441' }],
    ['MAX_MESSAGE_BYTES', { MAX_MESSAGE_BYTES: '1001', MAX_BODY_BYTES: '1000' }],
    ['MAX_IN_FLIGHT_BYTES', { MAX_IN_FLIGHT_BYTES: '-1' }],
    ['QUEUE_TYPE', { QUEUE_TYPE: 'stream' }],
    ['APPEND_QUEUE', { APPEND_QUEUE: 'yes' }],
    ['RETENTION_ENTRIES', { RETENTION_ENTRIES: '0' }],
    ['RETENTION_AGE', { RETENTION_AGE: '0D' }],
    ['RETENTION_AGE', { RETENTION_AGE: '30' }],
    ['COMMITTED_STREAM_MAX_AGE', { COMMITTED_STREAM_MAX_AGE: '7 dais' }],
    ['COMMITTED_STREAM_MAX_BYTES', { COMMITTED_STREAM_MAX_BYTES: '10' }],
    ['QUEUE_MAX_BYTES', { QUEUE_MAX_BYTES: '1G' }],
    ['RETENTION_BYTES', { RETENTION_BYTES: '1.000GB' }],
    ['RETENTION_ENTRIES', { RETENTION_ENTRIES: '1GB' }],
    ['MAX_READERS', { MAX_READERS: '0' }],
    ['MAX_WAIT_MS', { MAX_WAIT_MS: '86400001' }],
    ['STALLED_AFTER_MS', { STALLED_AFTER_MS: '10' }],
    ['DATA_DIR', { DATA_DIR: '/data\n' }],
    ['PEER_URLS', { PEER_URLS: 'http://a:8001' }],
    ['PEER_URLS', { PEER_URLS: 'a=http://a:8001,b' }],
    ['PEER_URLS', { PEER_URLS: 'a=a:8001' }],
    ['WATCHED_CONSUMERS', { WATCHED_CONSUMERS: 'billing=' }],
    ['WATCHED_CONSUMERS', { WATCHED_CONSUMERS: 'billing,billing=orders' }],
    ['CORS_ORIGINS', { CORS_ORIGINS: 'app.example' }],
    ['CORS_ORIGINS', { CORS_ORIGINS: 'https://app.example/path' }],
    ['CORS_ORIGINS', { CORS_ORIGINS: 'https://app.example,' }],
    ['API_TOKEN', { API_TOKEN: ' \n' }],
    ['API_TOKEN', { API_TOKEN: 'a\nb' }],
    ['API_TOKEN', { API_TOKEN: 'a\u0000b' }],
    ['API_TOKEN', { API_TOKEN: 'geheimß' }],
  ])('refuse a wrong %s: %j', (variable, environment) => {
    const faults = faultsOf(environment);
    expect(faults).toHaveLength(1);
    expect(faults[0]?.startsWith(`${variable} `)).toBe(true);
  });

  it.each<Environment>([
    { DEFAULT_W: '3', OPEN_MEMBERSHIP: 'true', SECONDARIES: 'a' },
    { OPEN_MEMBERSHIP: 'true', LOG_ID: 'new' },
    { OPEN_MEMBERSHIP: 'true', LOG_ID: '60c249b35917a53d' },
    { OPEN_MEMBERSHIP: 'true', SECONDARIES: 'a', LOG_ID: 'auto' },
    { LOG_ID: 'auto', LOG_STORE: 'memory' },
    { DEFAULT_W: 'majority' },
    { HEARTBEAT_INTERVAL_MS: '100', SUSPECT_AFTER_MS: '201', UNHEALTHY_AFTER_MS: '202' },
    { MAX_MESSAGE_BYTES: '2621440' },
    { HTTP_PORT: '0', HTTP_HOST: '::1' },
  ])('take %j', (environment) => {
    expect(faultsOf(environment)).toEqual([]);
  });

  it.each(['auto', 'new', '60c249b35917a53d'])('name the log: LOG_ID=%s', (logId) => {
    expect(readMasterSettings({ LOG_ID: logId }).logId).toBe(logId);
  });

  it('say what to set where nobody could know that there is a log already', () => {
    const [fault] = faultsOf({ OPEN_MEMBERSHIP: 'true' });
    expect(fault).toContain('needs SECONDARIES or LOG_ID');
    expect(fault).toContain('LOG_ID=new');
  });

  it('bound the message by the body where only the body is set', () => {
    expect(readMasterSettings({ MAX_BODY_BYTES: '1000' }).messageBytesMax).toBe(1000);
  });

  it('name the invalid item of PEER_URLS by its number, because another item may hold a password', () => {
    const read = () => readMasterSettings({ PEER_URLS: 'a=http://user:secret@a:8001,b' });
    expect(read).toThrow('comma-separated; number 2 is not');
    expect(read).not.toThrow('secret');
  });

  it('never show a password', () => {
    expect(faultsOf({ AMQP_URL: 'http://user:hunter2@x' }).join()).not.toContain('hunter2');
  });
});

test('what depends on the heartbeat interval follows it, unless it is set', () => {
  expect(readMasterSettings({ HEARTBEAT_INTERVAL_MS: '400' })).toMatchObject({
    suspectAfterMs: 1_200,
    unhealthyAfterMs: 2_400,
    http: { limits: { seqGraceMs: 1_200 } },
  });
  expect(readMasterSettings({ SUSPECT_AFTER_MS: '2000' })).toMatchObject({ unhealthyAfterMs: 4_000 });
  const set = { HEARTBEAT_INTERVAL_MS: '400', SUSPECT_AFTER_MS: '1000', UNHEALTHY_AFTER_MS: '1001' };
  expect(readMasterSettings(set)).toMatchObject({ suspectAfterMs: 1_000, unhealthyAfterMs: 1_001 });
});

test.each<[string, string, object, string | null]>([
  ['APPEND_QUEUE', 'TRUE', { appendQueue: true }, null],
  ['QUORUM_APPEND', 'False\r', { quorumAppend: false }, null],
  ['LOG_LEVEL', 'DEBUG', { logLevel: 'debug' }, null],
  ['HTTP_PORT', ' 9000\r', { http: { port: 9000 } }, null],
  ['GAP_TIMEOUT_MS', '1.5s', { gapTimeoutMs: 1500 }, null],
  ['RETENTION_AGE', '7d', { retention: { ageMs: 604_800_000 } }, null],
  ['RETENTION_AGE', '6M', { retention: { ageMs: 15_552_000_000 } }, null],
  ['RETENTION_AGE', '6min', { retention: { ageMs: 360_000 } }, null],
  ['RETENTION_AGE', '6m', { retention: { ageMs: 360_000 } }, '6 minutes'],
  ['COMMITTED_STREAM_MAX_AGE', '2 weeks', { committedStream: { maxAge: '14D' } }, null],
  ['RETENTION_BYTES', '10GB', { retention: { bytes: 1e10 } }, null],
  ['RETENTION_BYTES', '1.5 GiB', { retention: { bytes: 1536 * MEBIBYTE } }, null],
  ['RETENTION_BYTES', '10', { retention: { bytes: 10 } }, '10 bytes'],
])('%s=%j means %j, with the warning %j', (variable, text, meaning, warning) => {
  const warnings = warning === null ? [] : [{ variable, message: expect.stringContaining(warning) }];
  expect(readMasterSettings({ COMMITTED_STREAM: 'true', [variable]: text })).toMatchObject({ ...meaning, warnings });
});

test('PROMOTABLE=TRUE gives two roles that share their tokens', () => {
  const environment = { PROMOTABLE: 'TRUE', API_TOKEN: 'a' };
  expect(isPromotable(environment)).toBe(true);
  const { master, secondary } = readPromotableSettings('master', environment);
  expect(secondary.http.tokens).toBe(master.http.tokens);
});
