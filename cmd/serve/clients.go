package serve

import "dragoman/dialects/admin"

func (s *Server) configureClientReport() admin.ClientsConfig { return admin.ClientsConfig{} }
