http: {listen: '127.0.0.1:0', public_url: 'http://localhost'}
admin: {listen: '127.0.0.1:0'}
media: {udp: '127.0.0.1:0', tcp: '127.0.0.1:0'}
rooms: [{name: hall, keep_chat: 10}]
dialects:
  - {name: ahoy, listen: '127.0.0.1:0'}
  - {name: k3k, listen: '127.0.0.1:0'}
  - {name: nkmedia, listen: '127.0.0.1:0'}
  - {name: asn, listen: '127.0.0.1:0', server_ids: [x]}
  - name: spreed
    listen: '127.0.0.1:0'
    stats: true
    users: {enabled: true, allow_registration: true, secret: a secret for this test only}
